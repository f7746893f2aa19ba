/** A difference from what the other tool reports as synced points to the conversion. */
import assert from "node:assert/strict";
import { explainDifference, reportsSynced } from "../../../observer/drift/second_opinion.ts";
import { type Release, RELEASES } from "../../../shared/api/mod.ts";
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import type { KubeObject } from "../../../shared/kube/client/mod.ts";
import { APPLICATIONS, installApplications } from "../../support/following/applications.ts";
import { notes } from "../reporting/commit_cases.ts";
import { content, converted, deploy, testObserved } from "./observed_children.ts";

const WRONG = /Argo CD reports this revision as synced, so the conversion is probably wrong/;

testObserved("a difference blames the conversion only once the tool and its parent have the commit", {
  ...converted("web", { namespace: "default", parents: ["Application default/apps"] }),
}, async (shop, fleet) => {
  const { client } = fleet.platform.clusters["c1"]!;
  await installApplications(client);
  async function report(name: string, revision: string | undefined, more = {}): Promise<string> {
    const object = {
      apiVersion: "argoproj.io/v1alpha1",
      kind: "Application",
      metadata: { namespace: "default", name },
    };
    const status = { sync: { status: "Synced", revision }, ...more };
    await client.apply(APPLICATIONS, { ...object, status } as KubeObject, { fieldManager: "argocd-controller" });
    await fleet.run(65);
    return await fleet.describe(RELEASES, "web.prod", "InSync");
  }
  const [commit] = await shop.push(content("web", "2"));
  const differs = `\\. The cluster differs from commit ${commit!.slice(0, 7)}`;
  const behind = new RegExp(`${differs}, which Argo CD has yet to deploy$`);
  // The Application `web` does not exist yet, so the message cannot say that Argo CD is behind.
  assert.match(await report("apps", "0".repeat(40)), new RegExp(`${differs}$`));
  assert.match(await report("web", "0".repeat(40)), behind);
  // Argo CD has synced the commit successfully, so the message must not say that Argo CD is behind.
  const operationState = { phase: "Succeeded", syncResult: { revision: commit } };
  assert.match(await report("web", undefined, { operationState }), new RegExp(`${differs}$`));
  assert.match(await report("web", commit), behind);
  assert.match(await report("apps", commit), WRONG);
  await shop.push(notes("new"));
  assert.match(await shop.run("status"), WRONG);
  await deploy(fleet, "web", "2");
  await fleet.until(() => fleet.describe(RELEASES, "web.prod", "InSync"), /^InSync: (?!.*conversion)/);
  await shop.push(content("web", "3"));
  assert.match(await report("apps", commit), /^Drifted: (?!.*conversion)/);
});

Deno.test("each tool's status names the synced revision in its own way", () => {
  const hash = "4f2a9c1b0e".repeat(4);
  const commit = `main@sha1:${hash}`;
  const chart = `1.2.3@sha256:${"ab".repeat(32)}`;
  const ready = { observedGeneration: 2, conditions: [{ type: "Ready", status: "True" }] };
  const cases: [string, JsonObject, string, boolean][] = [
    ["Application", { sync: { status: "Synced", revision: hash } }, commit, true],
    ["Application", { sync: { status: "OutOfSync", revision: hash } }, commit, false],
    ["Application", { sync: { status: "Synced", revisions: [hash, "1.2.3"] } }, chart, true],
    ["Application", { sync: { status: "Synced", revision: "1.2.30" } }, chart, false],
    ["Application", {}, chart, false],
    ["Kustomization", { ...ready, lastAppliedRevision: `refs/heads/main@sha1:${hash}` }, commit, true],
    ["Kustomization", { ...ready, lastAppliedRevision: `latest@sha256:${"ab".repeat(32)}` }, chart, true],
    ["Kustomization", { ...ready, lastAttemptedRevision: commit }, commit, false],
    ["Kustomization", { ...ready, lastAppliedRevision: commit, observedGeneration: 1 }, commit, false],
    ["HelmRelease", { ...ready, lastAttemptedRevision: "1.2.3+abababababab" }, chart, true],
    ["HelmRelease", { ...ready, lastAttemptedRevision: `1.0.0+${hash.slice(0, 12)}` }, commit, true],
    ["HelmRelease", { ...ready, lastAttemptedRevision: "1.2.3", conditions: [] }, chart, false],
  ];
  for (const [kind, status, revision, expected] of cases) {
    const object = { apiVersion: "", kind, metadata: { name: "web", generation: 2 }, status };
    assert.equal(reportsSynced(object, revision), expected, JSON.stringify(object));
  }
});

Deno.test("the difference of a chart names the upgrade that can end it", () => {
  const convertedFrom = { tool: "Flux", kind: "HelmRelease", namespace: "shop", name: "web" };
  const explain = (state: string): string =>
    explainDifference({ spec: { convertedFrom } } as Release, [{ finding: { state } }] as never);
  assert.match(explain("Missing"), /as synced, but .*"flux reconcile helmrelease web -n shop --force"/);
  assert.equal(explain("InSync"), "Flux reports this revision as synced");
});
