/**
 * Checks that a change gets the same plan from `convoy plan --local`, from a Convoy server, and from a Convoy server
 * that cannot reach the cluster.
 */
import assert from "node:assert/strict";
import { CLUSTERS, GIT_REPOSITORIES } from "../../../shared/api/mod.ts";
import { type PlanReport, readPlanVerdict } from "../../../shared/api/plan/mod.ts";
import { parseDocuments } from "../../../shared/base/yaml/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import {
  ARGO_INPUT,
  argoApplication,
  deployment,
  type Files,
  FLUX_INPUT,
  fluxKustomization,
  LocalClone,
  NEW_TAG,
  REMOTE_URL,
} from "../../harness/fixtures/local_plans.ts";
import { startFleet } from "../../harness/simulated_fleet.ts";
import { type Followed, FollowingRoot } from "../../support/following/root.ts";
import { flux } from "../../support/import/flux_repository.ts";

const DEPLOYMENTS = { group: "apps", version: "v1", plural: "deployments", kind: "Deployment", namespaced: true };

function parse(text: string): Unstructured {
  return parseDocuments(text)[0]!.value as unknown as Unstructured;
}

/**
 * Returns the parts of a plan to compare. It omits the names of Releases, because they contain the name of the root
 * Release, which differs between a local plan and a server.
 */
function summarize({ releases, diffs }: PlanReport): unknown[] {
  return releases.filter(({ cluster }) => cluster !== "convoy-hub").map(({ action, consequences, charts, diff }) => ({
    action,
    charts,
    consequences: consequences.filter(({ type }) => type !== "Note"),
    diff: diffs[diff!]!.text,
  }));
}

function testAgreement(followed: Omit<Followed, "url">, running: string[], change: Files, changes: number): void {
  Deno.test(`a change of a ${followed.tool} repository has the same plan locally, on a server, and in an outage`, async () => {
    await using clone = await LocalClone.open(followed.files as Files);
    await clone.write(change);
    const local = summarize(await clone.report());
    assert.equal(local.length, changes);

    await using stack = new AsyncDisposableStack();
    const fleet = await startFleet(stack, ["c1"], {
      async prepare(fleet) {
        await fleet.commit(followed.files);
        await fleet.apply(GIT_REPOSITORIES, "apps", { spec: fleet.platform.sources.specs.git });
      },
    });
    const cluster = fleet.platform.clusters["c1"]!;
    for (const name of running) {
      const object = parse(deployment(name, `${name}:1.0`));
      await cluster.client.create(DEPLOYMENTS, { ...object, metadata: { name, namespace: "default" } });
    }
    await FollowingRoot.create(fleet, { ...followed, url: REMOTE_URL });
    const files = Object.fromEntries(Object.entries(change).map(([path, text]) => [path, text ?? undefined]));
    assert.deepEqual(summarize(await fleet.plan(files)), local);

    fleet.convoy.links["c1"]!.setFault("down");
    await fleet.until(() => fleet.describe(CLUSTERS, "c1", "Reachable"), /Unreachable/);
    const outage = await fleet.plan(files);
    assert.deepEqual(summarize(outage), local);
    assert.equal(readPlanVerdict(outage), "Unavailable");
    assert.equal(outage.notChecked.length, changes, JSON.stringify(outage.notChecked));
  });
}

testAgreement(
  {
    tool: "Flux",
    files: FLUX_INPUT,
    objects: [
      flux("source", "GitRepository", "flux-system", { url: REMOTE_URL, ref: { branch: "main" } }),
      parse(fluxKustomization("flux-system", "clusters/dev")),
    ],
  },
  ["web"],
  NEW_TAG,
  1,
);

testAgreement(
  { tool: "ArgoCD", files: ARGO_INPUT, objects: [parse(ARGO_INPUT["root.yaml"]!)] },
  ["cart", "pay"],
  {
    "cart/deployment.yaml": deployment("cart", "cart:1.1"),
    "root/pay.yaml": null,
    "root/ship.yaml": argoApplication("ship", "ship"),
    "ship/deployment.yaml": deployment("ship", "ship:1.0"),
  },
  3,
);
