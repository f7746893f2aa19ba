/** Plans whose change, requester or source is one step removed: remote bases, parents and Grants. */
import assert from "node:assert/strict";
import { API_VERSION, GRANTS, GROUP, NAMESPACES, type Plan, PLANS, SECRETS } from "../../../shared/api/mod.ts";
import { buildPlan } from "../../support/apiserver/plans.ts";
import { eventually } from "../../support/base/mod.ts";
import { TestRepository } from "../../support/sources/repository.ts";
import { configMap } from "../../harness/manifests.ts";
import { planChange, untilPlanned } from "../../harness/fixtures/plans.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { NS, startSystem, type System, targetResource } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";

const RBAC = "rbac.authorization.k8s.io";
const app = (name: string, value: string) => ({ [`${name}/app.yaml`]: configMap(name, { value }, NS) });
const kustomization = (folder: string, resource: string) => ({
  [`${folder}/kustomization.yaml`]: JSON.stringify({ resources: [resource] }),
});
const child = (name: string, spec: object): string =>
  JSON.stringify({
    apiVersion: API_VERSION,
    kind: "Release",
    metadata: { name, namespace: NS },
    spec: { cluster: { name: "c1" }, source: { git: { repository: "apps", path: name } }, ...spec },
  });

/** @param verbs one verb for each of Convoy's resources */
async function allow(system: System, namespace: string, user: string, verbs: Record<string, string>): Promise<void> {
  const put = (kind: string, fields: object) =>
    system.apply(targetResource(RBAC, "v1", `${kind.toLowerCase()}s`, kind), {
      apiVersion: `${RBAC}/v1`,
      kind,
      metadata: { namespace, name: "planner" },
      ...fields,
    });
  await put("Role", {
    rules: Object.entries(verbs).map(([resource, verb]) => ({
      apiGroups: [GROUP],
      resources: [resource],
      verbs: [verb],
    })),
  });
  await put("RoleBinding", {
    roleRef: { apiGroup: RBAC, kind: "Role", name: "planner" },
    subjects: [{ apiGroup: RBAC, kind: "User", name: user }],
  });
}

async function bootstrap(system: System, files: Record<string, string>): Promise<void> {
  await system.repository.commit(files);
  await system.addRepository();
  const flags = ["--git", system.repository.url, "--branch", "main", "--path", "hub", "-n", NS];
  const { code, err } = await runConvoy(system.ready.kubeconfig!, "bootstrap", ...flags);
  assert.equal(code, 0, err);
}

Deno.test("a Release of another repository is not checked if its remote base follows the merged branch", async () => {
  await using system = await startVirtualSystem();
  const { repository } = system;
  const commit = await repository.commit({
    ...app("follows", "1"),
    ...app("pinned", "1"),
    ...kustomization("follows", "app.yaml"),
    ...kustomization("pinned", "app.yaml"),
  });
  const overlays = await TestRepository.create(await Deno.makeTempDir({ dir: system.dir }));
  await overlays.commit({
    ...kustomization("follows", `${repository.url}//follows?ref=main`),
    ...kustomization("pinned", `${repository.url}//pinned?ref=${commit}`),
  });
  await system.addRepository();
  await system.addRepository({ url: overlays.url }, "overlays");
  for (const path of ["follows", "pinned"]) {
    await system.addRelease(path, { spec: { source: { git: { repository: "overlays", path } } } });
    await system.untilRolledOut(path);
  }
  const { result, notChecked } = await planChange(system, { ...app("follows", "2"), ...app("pinned", "2") });
  assert.deepEqual([result, notChecked.map(({ subject }) => subject?.name)], ["Incomplete", ["follows"]]);
  assert.match(notChecked[0]!.message, /follows the branch that the change is merged into/);
});

Deno.test("convoy plan --source-namespace needs a Grant, but no permission to read the source or any Plan", async () => {
  await using system = await startSystem({ clusters: [] });
  await system.repository.commit(app("a", "1"));
  await system.repository.commitToBranch("change", app("a", "2"));
  await system.addRepository();
  await system.apply(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name: "team" } });
  await allow(system, "team", "ci", { plans: "create", "plans/diff": "get" });
  const kubeconfig = `${system.dir}/ci`;
  const admin = await Deno.readTextFile(system.ready.kubeconfig!);
  await Deno.writeTextFile(kubeconfig, admin.replace(/^( +)client-key-data:/m, "$1as: ci\n$&"));
  assert.match((await runConvoy(kubeconfig, "get", "plans", "-n", "team")).err, /"ci" cannot list/);
  const flags = ["--ref", "change", "--source-namespace", NS, "-n", "team"];
  const plan = () => runConvoy(kubeconfig, "plan", "apps", ...flags);
  await eventually(async () => {
    assert.match((await plan()).err, /No Grant/);
    return true;
  });
  await system.apply(GRANTS, {
    apiVersion: API_VERSION,
    kind: "Grant",
    metadata: { namespace: NS, name: "team" },
    spec: { namespaces: ["team"], sources: [{ kind: "GitRepository", name: "apps" }] },
  });
  const { code, out, err } = await plan();
  assert.equal(code, 0, err);
  assert.match(out, /^No changes/);
});

Deno.test("a parent needs a permission to apply a Plan, and is then its requester", async () => {
  await using system = await startVirtualSystem({ clusters: [] });
  const manifest = buildPlan("applied", { ref: "main", requester: { username: "root", groups: ["system:masters"] } });
  await assert.rejects(bootstrap(system, { "hub/plan.yaml": JSON.stringify(manifest) }), /"applied" is forbidden/);
  await allow(system, NS, `system:serviceaccount:${NS}:convoy-gitops`, { plans: "*" });
  await runConvoy(system.ready.kubeconfig!, "sync", "fleet");
  await system.untilRolledOut("fleet");
  const { plan } = await untilPlanned(system.client, await system.client.get<Plan>(PLANS, manifest.metadata));
  assert.match(plan.spec.requester!.username, /^system:serviceaccount:/);
  assert.ok(!plan.spec.requester!.groups!.includes("system:masters"));
});

Deno.test("a plan is incomplete if a child contains Secret data, or if its parent's cluster is down", async () => {
  await using system = await startVirtualSystem();
  const metadata = { namespace: NS, name: "vars" };
  await system.apply(SECRETS, { apiVersion: "v1", kind: "Secret", metadata, data: { TOKEN: btoa("dummy-token") } });
  const withValue = (V: string) => ({ "team/a.yaml": child("a", { render: { substitute: { variables: { V } } } }) });
  const render = { substitute: { variablesFrom: [{ kind: "Secret", name: "vars" }] } };
  await bootstrap(system, {
    "hub/team.yaml": child("team", { hub: {}, render }),
    ...withValue("x"),
    ...app("a", "${V}"),
  });
  for (const name of ["fleet", "team", "a"]) await system.untilRolledOut(name);

  const secret = await planChange(system, withValue("${TOKEN}"));
  assert.equal(secret.result, "Incomplete");
  assert.match(JSON.stringify(secret.notChecked), /it contains Secret data/);
  assert.doesNotMatch(JSON.stringify(secret), /dummy-token/);

  system.cluster("c1").faults.set({ down: true });
  const { result, plan, notChecked } = await planChange(system, { ...withValue("z"), ...app("team", "1") });
  assert.deepEqual([result, plan.status!.conditions![0]!.reason], ["Incomplete", "TransientFailure"]);
  assert.match(JSON.stringify(notChecked), /children of a parent Release may be missing/);
});
