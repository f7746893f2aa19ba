/** Checks that commands report when the cluster does not get what the user requested. */
import assert from "node:assert/strict";
import { type Release, RELEASES, RESTORED } from "../../../shared/api/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import { configMap, deployment, namespace } from "../../harness/manifests.ts";
import { type CommandResult, runConvoy } from "../../harness/run_convoy.ts";
import { condition, DEPLOYMENTS, NS, type System } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";

type Convoy = (...args: string[]) => Promise<CommandResult>;

const annotate = (manifest: string, name: string, value: string): string =>
  manifest.replace("metadata: {", `metadata: {annotations: {convoy.kumodo.io/${name}: "${value}"}, `);
const web = (image: string): string => annotate(deployment("web", { image }), "wave", "1");
const hook = (phase: string, image: string): string =>
  `apiVersion: batch/v1
kind: Job
metadata: {name: migrate, namespace: apps, annotations: {${phase}}}
spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: "${image}"}]}}}
`;

async function install(system: System, files: Record<string, string> = {}): Promise<Convoy> {
  await system.repository.commit({
    "web/ns.yaml": namespace(),
    "web/db.yaml": deployment("db", { image: "pg:1" }),
    "web/web.yaml": web("nginx:1"),
    ...files,
  });
  await system.addRepository();
  await system.addRelease("web");
  await system.untilRolledOut("web");
  return (...args) => runConvoy(system.ready.kubeconfig!, ...args);
}

async function listImages(system: System): Promise<string[]> {
  const client = await system.cluster().client();
  const live = await client.get<Unstructured>(DEPLOYMENTS, { namespace: "apps", name: "web" });
  client.close();
  const { template } = live.spec as { template: { spec: { containers: { name: string; image: string }[] } } };
  return template.spec.containers.map(({ name, image }) => `${name}=${image}`);
}

const PRE_APPLY = "convoy.kumodo.io/hook: PreApply";
const OBSTACLES: Record<string, [Record<string, string>, RegExp]> = {
  "a running PreApply hook": [{ "web/hook.yaml": hook(PRE_APPLY, "img:1") }, /hook migrate \(PreApply\)/],
  "a failed PreApply hook": [{ "web/hook.yaml": hook(PRE_APPLY, "img:broken") }, /hook migrate \(PreApply\) failed/],
  "a Sync hook": [{ "web/hook.yaml": hook("argocd.argoproj.io/hook: Sync", "img:1") }, /hook migrate \(Sync\)/],
  "an unhealthy wave": [{ "web/db.yaml": deployment("db", { image: "pg:broken" }) }, /wave 0/],
};

for (const [obstacle, [files, cause]] of Object.entries(OBSTACLES)) {
  Deno.test(`mutate warns that ${obstacle} blocks the hotfix, and a rollback deploys it`, async () => {
    await using system = await startVirtualSystem({ delays: { job: obstacle.includes("failed") ? 20 : 600_000 } });
    const convoy = await install(system);
    await system.repository.commit({ ...files, "web/web.yaml": web("nginx:2") });
    const isStuck = (r: Release): boolean =>
      r.status?.history?.length === 2 && cause.test(condition(r, "Applied")!.message);
    await system.until("web", isStuck, obstacle);

    const { code, err } = await convoy("mutate", "web", "--image", "nginx:hot");
    assert.equal(code, 0);
    assert.match(err, /stored, but NOT applied to Deployment apps\/web.*"convoy rollback web"/);
    assert.match(err, cause);
    assert.deepEqual(await listImages(system), ["c=nginx:1"]);

    const rollback = await convoy("rollback", "web", "--wait", "--timeout", "60");
    assert.equal(rollback.code, 0, rollback.err);
    assert.match(rollback.err, /mutation \S+ still applies.*"convoy mutate web --clear"/);
    assert.deepEqual(await listImages(system), ["c=nginx:hot"]);
    assert.equal((await convoy("mutate", "web", "--clear")).err, "");
  });
}

Deno.test("a hotfix of the wave that blocks the rollout is applied without a warning", async () => {
  await using system = await startVirtualSystem();
  const convoy = await install(system);
  await system.repository.commit({
    "web/db.yaml": deployment("db", { image: "pg:broken" }),
    "web/web.yaml": web("a:2"),
  });
  await system.until("web", (r) => r.status?.history?.length === 2 && r.status.waves![0]!.applied === 2, "wave 0");
  assert.equal((await convoy("mutate", "web", "--image", "pg:2")).err, "");
  await system.untilRolledOut("web");
  assert.deepEqual(await listImages(system), ["c=a:2"]);
});

Deno.test("mutate and suspend warn while a restored Release is not compared with its cluster", async () => {
  await using system = await startVirtualSystem();
  const convoy = await install(system);
  // No informer has reached this revision, so the Release stays unchecked.
  const annotations = { [RESTORED]: JSON.stringify({ revision: 1e9 }) };
  const patch = { type: "merge", body: { metadata: { annotations } } } as const;
  await system.client.patch(RELEASES, { namespace: NS, name: "web" }, patch);
  for (const args of [["mutate", "web", "--image", "nginx:hot"], ["suspend", "web"]]) {
    assert.match((await convoy(...args)).err, /was restored from a backup, so its cluster does not change/);
  }
  assert.deepEqual(await listImages(system), ["c=nginx:1"]);
});

Deno.test("an image hotfix changes nothing after a commit renames its container", async () => {
  await using system = await startVirtualSystem();
  const convoy = await install(system);
  await convoy("mutate", "web", "--image", "nginx:hot");
  await system.repository.commit({ "web/web.yaml": web("nginx:2").replace("name: c,", "name: main,") });
  const { code, err } = await convoy("sync", "web", "--wait");
  assert.deepEqual([code, await listImages(system)], [0, ["main=nginx:2"]]);
  assert.match(err, /warning: Mutation image-web-c-.*Deployment web has no spec.template.spec.containers\[name=c]/);
});

Deno.test("an action that fails or times out names the request that stays stored", async () => {
  await using system = await startVirtualSystem();
  const convoy = await install(system);
  await system.repository.commit({ "web/web.yaml": web("nginx:2") });
  await convoy("sync", "web", "--wait");
  await convoy("retire", "web", "--wait");
  const { code, err } = await convoy("rollback", "web", "--wait");
  assert.equal(code, 1);
  assert.match(err, /error: .*resume it first. The pin to main@.* is stored.*"convoy unpin web"/);
  await convoy("unpin", "web");
  await convoy("resume", "web", "--wait");
  await system.untilRolledOut("web");
  assert.deepEqual(await listImages(system), ["c=nginx:2"]);

  await convoy("pause", "web");
  const late = await convoy("retire", "web", "--wait", "--timeout", "0.5");
  assert.match(late.err, /error: .*spec.desiredState: Retired is stored.*"convoy resume web"/);
});

Deno.test("wait and sync --wait warn about objects that were not pruned", async () => {
  await using system = await startVirtualSystem();
  const claim = `apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data, namespace: apps}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
`;
  const convoy = await install(system, { "web/old.yaml": `${claim}---\n${configMap("pruned", {})}` });
  assert.doesNotMatch((await convoy("wait", "web")).err, /pruned/);
  await system.repository.commit({ "web/old.yaml": configMap("new", {}) });
  for (const args of [["sync", "web", "--wait"], ["wait", "web"]]) {
    const { code, err } = await convoy(...args);
    assert.match(
      condition(await system.release("web"), "RolloutSucceeded")!.message,
      /not pruned: PersistentVolumeClaim/,
    );
    assert.equal(code, 0);
    assert.match(err, /warning: .* not pruned: PersistentVolumeClaim apps\/data: /);
  }
});

Deno.test("suspend warns that a failed hook keeps workloads running, and a rollback stops them", async () => {
  await using system = await startVirtualSystem();
  const convoy = await install(system);
  await system.repository.commit({ "web/hook.yaml": hook(PRE_APPLY, "img:broken"), "web/web.yaml": web("nginx:2") });
  await system.until("web", (r) => condition(r, "Applied")?.reason === "HookFailed", "the hook to fail");
  assert.match((await convoy("suspend", "web")).err, /keep running.*"convoy rollback web"/);
  const rollback = await convoy("rollback", "web", "--wait", "--timeout", "20");
  assert.equal(rollback.code, 0, rollback.err);
  const client = await system.cluster().client();
  const live = await client.get<Unstructured>(DEPLOYMENTS, { namespace: "apps", name: "web" });
  client.close();
  assert.equal(Object(live.spec).replicas, 0);
});
