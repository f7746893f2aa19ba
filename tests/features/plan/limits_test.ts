/** What a plan leaves out because of permissions, Grants, unavailable clusters and its size. */
import assert from "node:assert/strict";
import { createPlanRole } from "../../../controllers/plan/mod.ts";
import {
  API_VERSION,
  GRANTS,
  NAMESPACES,
  PLANS,
  type Release,
  RELEASES,
  RENDERS,
  SYSTEM_NAMESPACE,
} from "../../../shared/api/mod.ts";
import { OWNER_ANNOTATION } from "../../../shared/cluster/target/mod.ts";
import type { KubeClient } from "../../../shared/kube/client/mod.ts";
import { getPlanReport } from "../../../shared/release/diff/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { configMap } from "../../harness/manifests.ts";
import {
  createPlan,
  type FinishedPlan,
  planChange,
  startPlanRole,
  untilPlanned,
} from "../../harness/fixtures/plans.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { NS, startSystem, targetResource } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";

const RBAC = "rbac.authorization.k8s.io";
const app = (name: string, value: string) => ({ [`${name}/app.yaml`]: configMap(name, { value }, NS) });
const listNames = ({ releases }: FinishedPlan) => releases.map(({ namespace, name }) => `${namespace}/${name}`);

Deno.test("a plan reaches other namespaces through Grants, as far as its requester may read them", async () => {
  await using system = await startVirtualSystem();
  const { client, repository } = system;
  const grant = (spec: object = {}) => ({
    apiVersion: API_VERSION,
    kind: "Grant",
    metadata: { namespace: NS, name: "team", annotations: { [OWNER_ANNOTATION]: `${NS}/fleet` } },
    spec: {
      namespaces: ["team"],
      clusters: { names: ["c1"] },
      targetNamespaces: [NS],
      sources: [{ kind: "GitRepository", name: "apps" }],
      ...spec,
    },
  });
  const grantFile = (spec?: object) => ({ "hub/grant.yaml": JSON.stringify(grant(spec)) });
  await repository.commit({ ...app("private", "1"), ...app("shop", "1"), ...grantFile() });
  await system.addRepository();
  await system.addRelease("private");
  await system.apply(GRANTS, grant());
  await system.apply(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name: "team" } });
  await system.apply(targetResource(RBAC, "v1", "rolebindings", "RoleBinding"), {
    apiVersion: `${RBAC}/v1`,
    kind: "RoleBinding",
    metadata: { namespace: "team", name: "edit" },
    roleRef: { apiGroup: RBAC, kind: "ClusterRole", name: "edit" },
    subjects: [{ apiGroup: RBAC, kind: "Group", name: "developers" }],
  });
  const { metadata } = await system.apply(RELEASES, {
    apiVersion: API_VERSION,
    kind: "Release",
    metadata: { namespace: "team", name: "shop" },
    spec: {
      cluster: { namespace: NS, name: "c1" },
      source: { namespace: NS, git: { repository: "apps", path: "shop" } },
    },
  });
  await system.untilRolledOut("private");
  await eventually(async () => (await client.get<Release>(RELEASES, metadata)).status?.renderRef, { timeout: 60_000 });
  const impersonate = { user: "developer", groups: ["developers"] };
  const developer: KubeClient = {
    ...client,
    create: (resource, object) => client.create(resource, object, { impersonate }),
  };
  const planAsDeveloper = async () =>
    untilPlanned(client, await createPlan(developer, { source: { namespace: NS, name: "apps" } }, "team"));

  const full = await planChange(system, { ...app("private", "2"), ...app("shop", "2") });
  assert.deepEqual([full.result, listNames(full)], ["Changed", ["default/private", "team/shop"]]);
  assert.ok(full.plan.status!.reportRef!.startsWith(`${SYSTEM_NAMESPACE}/`));
  const partial = await planAsDeveloper();
  assert.deepEqual([partial.result, listNames(partial), partial.examined], ["Incomplete", ["team/shop"], 1]);
  assert.doesNotMatch(JSON.stringify(partial), /private/);
  await assert.rejects(getPlanReport(client, { ...partial.plan, status: full.plan.status! }), /is not the report of/);
  await repository.commitToBranch("change", app("shop", "2"));
  assert.equal((await planAsDeveloper()).result, "Changed");
  await client.delete(PLANS, full.plan.metadata);
  await eventually(async () => (await client.list(RENDERS, { namespace: SYSTEM_NAMESPACE })).items.length === 0, {
    timeout: 60_000,
  });

  await runConvoy(
    system.ready.kubeconfig!,
    "bootstrap",
    "--git",
    repository.url,
    "--branch",
    "main",
    "--path",
    "hub",
    "-n",
    NS,
  );
  await system.untilRolledOut("fleet");
  assert.deepEqual((await planChange(system, grantFile({ namespaces: ["team", "other"] }))).notChecked, []);
  for (
    const [spec, expected] of [[{ namespaces: ["other"] }, /No Grant allows/], [
      { targetNamespaces: ["*"] },
      /current Grants/,
    ]] as const
  ) {
    const { notChecked } = await planChange(system, grantFile(spec));
    assert.deepEqual(notChecked.map(({ subject }) => subject?.name), ["shop"]);
    assert.match(notChecked[0]!.message, expected);
  }
});

Deno.test("a plan states the limit that it exceeds, and checks the other clusters while one is down", async () => {
  await using system = await startSystem({
    clusters: ["c1", "c2"],
    flags: { role: ["apiserver,cluster,gitrepository,release,observer"] },
  });
  await system.repository.commit({ ...app("a", "1"), ...app("b", "1") });
  await system.addRepository();
  for (const [name, cluster] of [["a", "c1"], ["b", "c2"]] as const) {
    await system.addRelease(name, { cluster });
    await system.untilRolledOut(name);
  }
  const plan = (limits: Parameters<typeof createPlanRole>[1]): Promise<FinishedPlan> => {
    const stop = startPlanRole(system, createPlanRole(undefined, limits));
    return planChange(system, { ...app("a", "2"), ...app("b", "2") }).finally(stop);
  };
  const cases = [
    [{ releases: 1 }, /affects 2 Releases, and a plan covers at most 1/],
    [{ objects: 1 }, /more than 1 rendered objects/],
    [{ entries: 1 }, /limit of 1 entries/],
  ] as const;
  for (const [limits, expected] of cases) {
    const { result, notChecked } = await plan(limits);
    assert.equal(result, "Incomplete");
    assert.match(JSON.stringify(notChecked), expected);
  }
  const { result, diffs } = await plan({ diffLength: 1 });
  assert.deepEqual([result, diffs.map(({ text, truncated, objects }) => [text, truncated, objects.length])], [
    "Changed",
    [["", true, 1], ["", true, 1]],
  ]);

  system.cluster("c1").faults.set({ down: true });
  const partial = await plan({});
  assert.deepEqual(new Set(partial.notChecked.map(({ subject }) => subject?.name)), new Set(["a"]));
  assert.ok(partial.releases.some(({ name, diff }) => name === "b" && diff !== undefined));
  assert.equal(partial.plan.status!.conditions![0]!.reason, "TransientFailure");
});
