/**
 * Tests recovery when Convoy's data is lost and no backup exists. A new, empty installation gets the same Clusters and
 * manifests as the old one.
 */
import assert from "node:assert/strict";
import { CLUSTERS, GIT_REPOSITORIES, RELEASES, SECRETS } from "../../../shared/api/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import { FullInstallation, PROCESSES } from "../../harness/full_installation.ts";
import { deployment } from "../../harness/manifests.ts";
import { inGit, SimulatedFleet, startFleet, versioned } from "../../harness/simulated_fleet.ts";
import { DEPLOYMENTS, targetResource } from "../../harness/system.ts";

type Files = Record<string, string | undefined>;

const namespace = "default";
const JOBS = targetResource("batch", "v1", "jobs", "Job");
const app = (name: string, version: string): Files => ({
  [`${name}/config.yaml`]: versioned(name, version),
  [`${name}/app.yaml`]: deployment(name, { namespace, image: `${name}:${version}` }),
});
const addRepository = (fleet: SimulatedFleet): Promise<void> =>
  fleet.apply(GIT_REPOSITORIES, "apps", { spec: { ...fleet.platform.sources.specs.git, interval: "5s" } });

async function start(stack: AsyncDisposableStack, files: Files): Promise<SimulatedFleet> {
  const fleet = await startFleet(stack, ["c1", "c2"], { repeatsRenders: true });
  await fleet.commit(files);
  await addRepository(fleet);
  return fleet;
}

/** Stops Convoy, and starts one with an empty database. Registers the same clusters and Git repository there. */
async function rebuild(stack: AsyncDisposableStack, old: SimulatedFleet): Promise<SimulatedFleet> {
  const { platform } = old;
  old.convoy.killAll();
  const convoy = stack.use(await FullInstallation.start(platform));
  const fleet = new SimulatedFleet(platform, convoy, await platform.connectCli(convoy.server));
  fleet.reset(await old.commit({}));
  for (const [name, { kubeconfig }] of Object.entries(platform.clusters)) {
    await fleet.apply(SECRETS, name, { stringData: { kubeconfig } });
    await fleet.apply(CLUSTERS, name, { spec: { kubeconfigSecretRef: { name } } });
  }
  await addRepository(fleet);
  for (const name of PROCESSES) convoy.startProcess(name);
  return fleet;
}

const until = (fleet: SimulatedFleet, name: string, expected: RegExp, type = "Applied"): Promise<void> =>
  fleet.until(() => fleet.describe(RELEASES, name, type), expected);
const untilSucceeded = (fleet: SimulatedFleet, name: string): Promise<void> =>
  until(fleet, name, /^Succeeded/, "RolloutSucceeded");
const readTemplate = async ({ platform }: SimulatedFleet, name: string): Promise<unknown> =>
  (await platform.clusters.c1!.client.get<Unstructured>(DEPLOYMENTS, { namespace, name })).spec;

Deno.test("a rebuild needs no confirmation and restarts nothing where Git and the cluster agree", async () => {
  await using stack = new AsyncDisposableStack();
  const old = await start(stack, {
    "web/Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
    "web/templates/secret.yaml":
      '{apiVersion: v1, kind: Secret, metadata: {name: web}, stringData: {password: "{{ randAlphaNum 16 }}"}}',
    "web/templates/app.yaml": deployment("web", { namespace })
      .replace("name: c,", "name: c, envFrom: [{secretRef: {name: web}}],"),
    "web/templates/job.yaml": `{apiVersion: batch/v1, kind: Job, metadata: {name: once}, spec: {
      ttlSecondsAfterFinished: 600, template: {spec: {restartPolicy: Never, containers: [{name: c, image: once}]}}}}`,
  });
  const spec = { ...inGit("web"), render: { restartOnConfigChange: true } };
  const read = async (fleet: SimulatedFleet): Promise<unknown[]> => [
    await readTemplate(fleet, "web"),
    (await fleet.platform.clusters.c1!.client.get<Unstructured>(SECRETS, { namespace, name: "web" })).data,
  ];
  await old.applyRelease("web", "c1", spec);
  await untilSucceeded(old, "web");
  const before = await read(old);
  const fleet = await rebuild(stack, old);
  await fleet.applyRelease("web", "c1", spec);
  await untilSucceeded(fleet, "web");
  assert.deepEqual(await read(fleet), before);
  await fleet.commit({ "web/templates/config.yaml": versioned("web", "2") });
  await fleet.expect({ web: "2 -" });
});

Deno.test("a rebuild keeps the checksum that an install took of another password than it deployed", async () => {
  await using stack = new AsyncDisposableStack();
  const secret = (name: string, user: string): Files => ({
    [`${name}/templates/secret.yaml`]: `{{ $live := lookup "v1" "Secret" "default" "${name}" }}
{apiVersion: v1, kind: Secret, metadata: {name: ${name}}, data: {user: {{ b64enc "${user}" }},
  password: {{ if $live }}{{ $live.data.password }}{{ else }}{{ randAlphaNum 40 | b64enc }}{{ end }} }}`,
  });
  const checksum = '{{ include (print $.Template.BasePath "/secret.yaml") . | sha256sum }}';
  const workload = (name: string, image: string): Files => ({
    [`${name}/templates/app.yaml`]: deployment(name, { namespace, image })
      .replace("metadata: {labels", `metadata: {annotations: {checksum/secret: "${checksum}"}, labels`)
      .replace("name: c,", `name: c, envFrom: [{secretRef: {name: ${name}}}],`),
  });
  const names = ["same", "user", "image"];
  const charts = names.map((name) => ({
    [`${name}/Chart.yaml`]: `{apiVersion: v2, name: ${name}, version: 1.0.0}`,
    ...secret(name, "admin"),
    ...workload(name, "web:1"),
  }));
  const old = await start(stack, Object.assign({}, ...charts));
  for (const name of names) await old.applyRelease(name, "c1", inGit(name));
  for (const name of names) await untilSucceeded(old, name);
  const read = (fleet: SimulatedFleet) => Promise.all(names.map((name) => readTemplate(fleet, name)));
  const before = await read(old);

  const fleet = await rebuild(stack, old);
  await fleet.commit({ ...secret("user", "root"), ...workload("image", "web:2") });
  for (const name of names) await fleet.applyRelease(name, "c1", inGit(name));
  await untilSucceeded(fleet, "same");
  await until(fleet, "user", /^WaitingForSync: .*Secret default\/user/);
  await until(fleet, "image", /^WaitingForSync: .*Deployment default\/image/);
  assert.doesNotMatch(await fleet.output("diff image"), /^[-+].*checksum/m);
  assert.deepEqual(await read(fleet), before);

  await fleet.commit({ ...workload("image", "web:1"), "same/templates/config.yaml": versioned("same", "2") });
  await fleet.expect({ same: "2 -" });
  await untilSucceeded(fleet, "image");
  assert.deepEqual(await read(fleet), before);
  await fleet.cli("sync", "--rebuilt", "-A", "--yes", "--wait");
  assert.notDeepEqual(await readTemplate(fleet, "user"), before[1]);
});

Deno.test("a rebuild that changes no object runs its hooks only if they have failed or changed", async () => {
  await using stack = new AsyncDisposableStack();
  const hook = (name: string, events: string, image = "migrate:1", suffix = ""): Files => ({
    [`${name}/templates/job.yaml`]: `{apiVersion: batch/v1, kind: Job,
      metadata: {name: "${name}${suffix}", annotations: {helm.sh/hook: "${events}"}}, spec: {ttlSecondsAfterFinished: 9000,
      template: {spec: {restartPolicy: Never, containers: [{name: c, image: "${image}"}]}}}}`,
  });
  const always = "post-install,post-upgrade";
  const hooks = {
    same: hook("same", always),
    unrun: hook("unrun", "pre-upgrade"),
    edited: hook("edited", always),
    failed: hook("failed", always, "migrate:1", "-{{ .Release.Revision }}"),
  };
  const names = Object.keys(hooks);
  const charts = names.map((name) => ({
    [`${name}/Chart.yaml`]: `{apiVersion: v2, name: ${name}, version: 1.0.0}`,
    [`${name}/templates/config.yaml`]: versioned(name, "1"),
  }));
  const old = await start(stack, Object.assign({}, ...charts, ...Object.values(hooks)));
  for (const name of names) await old.applyRelease(name, "c1", inGit(name));
  for (const name of names) await untilSucceeded(old, name);
  const fleet = await rebuild(stack, old);
  const { client } = fleet.platform.clusters.c1!;
  const status = { completionTime: null, succeeded: null, conditions: [{ type: "Failed", status: "True" }] };
  await client.patch(JOBS, { namespace, name: "failed-1" }, { type: "merge", body: { status } }, {
    subresource: "status",
  });
  const earlier = new Set((await client.list(JOBS)).items.map(({ metadata }) => metadata.uid));
  const listNew = async (): Promise<string[]> =>
    (await client.list(JOBS)).items.flatMap(({ metadata }) => earlier.has(metadata.uid) ? [] : metadata.name).sort();

  await fleet.commit(hook("edited", always, "migrate:2"));
  for (const name of names) await fleet.applyRelease(name, "c1", inGit(name));
  for (const name of names) await untilSucceeded(fleet, name);
  assert.deepEqual(await listNew(), ["edited", "failed-2"]);
  await fleet.commit({ "unrun/templates/config.yaml": versioned("unrun", "2") });
  await fleet.expect({ unrun: "2 -" }, 10);
  assert.deepEqual(await listNew(), ["edited", "failed-2", "unrun"]);
});

Deno.test("a Release that was orphaned and is created again deploys its changes at once", async () => {
  await using stack = new AsyncDisposableStack();
  const fleet = await start(stack, app("web", "1"));
  await fleet.applyRelease("web", "c1", { ...inGit("web"), deletionPolicy: "Orphan" });
  await untilSucceeded(fleet, "web");
  await fleet.cli("delete", "web", "--yes", "--wait");
  await fleet.commit(app("web", "2"));
  await fleet.applyRelease("web", "c1", inGit("web"));
  await fleet.expect({ web: "2 -" });
});

Deno.test("a Release that is installed again next to the objects that its uninstall kept needs no sync", async () => {
  await using stack = new AsyncDisposableStack();
  const fleet = await start(stack, {
    ...app("web", "1"),
    "web/kept.yaml": `
{apiVersion: v1, kind: Namespace, metadata: {name: data}}
---
{apiVersion: v1, kind: Secret, metadata: {name: key, namespace: data, annotations: {helm.sh/resource-policy: keep}}}
---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: db, namespace: data},
 spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: once, namespace: data, annotations: {convoy.kumodo.io/prune: Disabled}}}`,
  });
  await fleet.applyRelease("web", "c1", inGit("web"));
  await fleet.expect({ web: "1 -" }, 10);
  await fleet.cli("delete", "web", "--yes", "--wait");
  await fleet.expect({ web: "- -" });
  await fleet.platform.clusters.c1!.client.get(SECRETS, { namespace: "data", name: "key" });
  await fleet.applyRelease("web", "c1", inGit("web"));
  await fleet.expect({ web: "1 -" });
});

Deno.test("a new Release changes the objects of a lost one only after a sync that names the revision", async () => {
  await using stack = new AsyncDisposableStack();
  const specs = { web: {}, manual: { syncPolicy: "Manual" }, reverted: {}, grown: {} };
  const names = Object.keys(specs);
  const apply = async (fleet: SimulatedFleet): Promise<void> => {
    for (const [name, spec] of Object.entries(specs)) await fleet.applyRelease(name, "c1", { ...inGit(name), ...spec });
  };
  const old = await start(stack, Object.assign({}, ...names.map((name) => app(name, "1"))));
  await apply(old);
  await old.cli("sync", "manual");
  for (const name of names) await untilSucceeded(old, name);
  await old.commit(app("web", "2"));
  await old.expect({ web: "2 -" }, 5);
  await old.cli("rollback", "web", "--wait");
  const fleet = await rebuild(stack, old);
  const commit = await fleet.commit({
    ...app("manual", "2"),
    ...app("reverted", "2"),
    "grown/extra.yaml": versioned("extra", "2"),
  });
  await apply(fleet);
  await fleet.cli("sync", "manual");
  const unchanged = { web: "1 -", manual: "1 -", reverted: "1 -", extra: "- -" };
  await fleet.expect(unchanged, 20);
  await until(fleet, "web", /^WaitingForSync: .*ConfigMap default\/web, Deployment default\/web.*sync web --revision/);

  assert.match(await fleet.output("sync web manual"), /warning: .*web.* only with --revision/);
  await fleet.expect(unchanged, 20);
  const diff = await fleet.output("diff web");
  assert.match(diff, /^-.*image: web:1\n\+.*image: web:2$/m);
  assert.doesNotMatch(diff, /^[-+].*convoy.kumodo.io/m);
  assert.match(await fleet.output("status web"), /this hub does not have[^]*convoy sync web --revision sha256-/);
  assert.match(await fleet.output("wait web --timeout 5"), /this hub does not have/);
  const listHolds = async (files: Files): Promise<string> =>
    `${(await fleet.plan(files)).releases.find(({ name }) => name === "web")!.holds ?? ""}`;
  assert.match(await listHolds(app("web", "3")), /this hub does not have/);
  assert.equal(await listHolds(app("web", "1")), "");

  await fleet.cli("sync", "web", "manual", "--revision", commit, "--wait");
  await fleet.commit(app("reverted", "1"));
  await untilSucceeded(fleet, "reverted");
  await fleet.expect({ ...unchanged, web: "2 -", manual: "2 -" });
  await fleet.commit(app("web", "3"));
  await fleet.expect({ web: "3 -", extra: "- -" });
});

Deno.test("one command continues the children of a root and the members of a set, after a confirmation", async () => {
  await using stack = new AsyncDisposableStack();
  const manifest = (kind: string, name: string, spec: object): Files => ({
    [`hub/${name}.yaml`]: JSON.stringify({ apiVersion: "convoy.kumodo.io/v1alpha1", kind, metadata: { name }, spec }),
  });
  const apps = (version: string): Files => ({ ...app("db", version), ...app("api", version), ...app("web", version) });
  const cluster = { name: "c1" };
  const old = await start(stack, {
    ...apps("1"),
    ...manifest("Release", "db", { cluster, ...inGit("db") }),
    ...manifest("Release", "api", { cluster, ...inGit("api"), dependsOn: [{ name: "db" }] }),
    ...manifest("ReleaseSet", "web", { clusters: { names: ["c1", "c2"] }, template: { spec: inGit("web") } }),
  });
  const { url } = old.platform.sources.specs.git as { url: string };
  const bootstrap = `bootstrap root --git ${url} --branch main --path hub --no-wait`.split(" ");
  await old.cli(...bootstrap);
  const unchanged = { db: "1 -", api: "1 -", web: "1 1" };
  await old.expect(unchanged, 5);
  const fleet = await rebuild(stack, old);
  const commit = await fleet.commit(apps("2"));
  await fleet.cli(...bootstrap);
  await fleet.expect(unchanged, 30);
  const lines = ["status releaseset/web", "diff releaseset/web", "wait releaseset/web --timeout 5", "wait root"];
  for (const line of [...lines, `status --revision ${commit}`]) {
    assert.match(await fleet.output(line), /this hub does not have/, line);
  }

  await fleet.cli("sync", "releaseset/web");
  const listing = /Release default\/api [^]*\+.*image: api:2[^]*default\/db [^]*default\/web-c1 [^]*default\/web-c2 /;
  assert.match(await fleet.output("sync --rebuilt -A --dry-run"), listing);
  assert.match(await fleet.output("sync --rebuilt -A"), /without a terminal.*--yes/);
  assert.match(await fleet.output("sync --rebuilt -A", false), /canceled/);
  await fleet.expect(unchanged, 20);
  assert.match(await fleet.output("sync --rebuilt -A --wait", true), listing);
  assert.deepEqual([await fleet.read("db"), await fleet.read("api"), await fleet.read("web")], ["2 -", "2 -", "2 2"]);
  assert.match(await fleet.output("sync --rebuilt -A --yes"), /No Release waits/);
});

Deno.test("a step that was rolled back keeps its version after a rebuild, and continues with a revert", async () => {
  await using stack = new AsyncDisposableStack();
  const spec = { strategy: { steps: [{ name: "staging", clusters: { names: ["c1"] } }] } };
  const old = await start(stack, app("web", "1"));
  await old.applySet("web", inGit("web"), spec);
  await old.expect({ web: "1 1" }, 40);
  await old.commit(app("web", "2"));
  await old.expect({ web: "2 2" }, 40);
  await old.cli("rollback", "releaseset/web", "--step", "final", "--wait");
  const fleet = await rebuild(stack, old);
  await fleet.applySet("web", inGit("web"), spec);
  await until(fleet, "web-c2", /^WaitingForSync/);
  await fleet.expect({ web: "2 1" }, 600);
  await fleet.commit(app("web", "1"));
  await untilSucceeded(fleet, "web-c2");
  await fleet.expect({ web: "1 1" });
});

Deno.test("a new Release of another name runs no migration for the objects of a lost one", async () => {
  await using stack = new AsyncDisposableStack();
  const old = await start(stack, app("web", "1"));
  await old.applyRelease("web", "c1", inGit("web"));
  await untilSucceeded(old, "web");
  const fleet = await rebuild(stack, old);
  await fleet.commit({
    ...app("web", "2"),
    "web/job.yaml":
      `{apiVersion: batch/v1, kind: Job, metadata: {name: migrate, annotations: {convoy.kumodo.io/hook: PreApply}},
      spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: migrate}]}}}}`,
  });
  await fleet.applyRelease("shop", "c1", inGit("web"));
  await until(fleet, "shop", /^OwnershipConflict: .*Release default\/web/);
  await fleet.expect({ web: "1 -" }, 20);
  const jobs = await fleet.platform.clusters.c1!.client.list(JOBS);
  assert.deepEqual(jobs.items, []);
});
