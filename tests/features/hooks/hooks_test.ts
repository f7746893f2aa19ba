/** End-to-end tests of hook ordering, records, retries, pins and deletion. */
import assert from "node:assert/strict";
import { type Release, RELEASES } from "../../../shared/api/mod.ts";
import { hasReason, type KubeClient, type Unstructured } from "../../../shared/kube/client/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { configMap, namespace } from "../../harness/manifests.ts";
import { condition, CONFIG_MAPS, hasCondition, NS, type System, targetResource } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";

const JOBS = targetResource("batch", "v1", "jobs", "Job");
const HOOK = "convoy.kumodo.io/hook";

const job = (name: string, annotations: Record<string, string>, spec = "backoffLimit: 0", image = "img:1") =>
  `apiVersion: batch/v1
kind: Job
metadata: {name: ${name}, namespace: apps, annotations: ${JSON.stringify(annotations)}}
spec:
  ${spec}
  template: {spec: {restartPolicy: Never, containers: [{name: c, image: "${image}"}]}}
`;

const request = (system: System, method: "POST" | "PUT", subresource: string, body = {}, name = "web") =>
  system.client.raw({
    method,
    path: `/apis/${RELEASES.group}/${RELEASES.version}/namespaces/${NS}/releases/${name}/${subresource}`,
    body,
  });

/** Records changes on the cluster as `+Job/name` (created), `*Job/name` (finished) and `-Job/name` (deleted). */
class ChangeRecorder {
  readonly #seen: { at: number; text: string }[] = [];
  readonly #abort = new AbortController();
  readonly #ended = new Set<string>();
  private constructor(readonly target: KubeClient) {}

  static async start(system: System): Promise<ChangeRecorder> {
    const recorder = new ChangeRecorder(await system.cluster().client());
    for (const resource of [JOBS, CONFIG_MAPS]) {
      const events = await recorder.target.watch<Unstructured>(resource, { signal: recorder.#abort.signal });
      recorder.#follow(events).catch(() => {});
    }
    return recorder;
  }

  async #follow(events: Awaited<ReturnType<KubeClient["watch"]>>): Promise<void> {
    for await (const { type, object } of events) {
      const { kind, metadata, status } = object as unknown as Unstructured & { status?: { conditions?: object[] } };
      const record = (sign: string) =>
        this.#seen.push({ at: Number(metadata.resourceVersion), text: `${sign}${kind}/${metadata.name}` });
      if (type === "ADDED") record("+");
      if (type === "DELETED") record("-");
      if (type !== "MODIFIED" || !status?.conditions?.length || this.#ended.has(metadata.uid!)) continue;
      this.#ended.add(metadata.uid!);
      record("*");
    }
  }

  /** Returns the changes since the last call in order, omitting objects that the cluster creates itself. */
  next(): string[] {
    const all = this.#seen.splice(0).sort((a, b) => a.at - b.at).map((s) => s.text);
    return all.filter((text) => !text.endsWith("kube-root-ca.crt"));
  }

  [Symbol.dispose](): void {
    this.#abort.abort();
    this.target.close();
  }
}

async function isDeleted(system: System, name: string): Promise<boolean> {
  try {
    await system.release(name);
    return false;
  } catch (error) {
    if (hasReason(error, "NotFound")) return true;
    throw error;
  }
}

const succeeded = (rollouts: number) => (r: Release) =>
  r.status?.history?.length === rollouts && hasCondition(r, "RolloutSucceeded", "True");

async function listHookRecords(system: System, name = "web"): Promise<string[]> {
  const { hooks = [] } = await system.inventory(name);
  return hooks.map((h) => `${h.phase} ${h.name} ${h.state}`).sort();
}

Deno.test("hooks run once per Render before and after the rollout, and a pin runs them without the migration", async () => {
  await using system = await startVirtualSystem();
  using recorder = await ChangeRecorder.start(system);
  const files = (image: string) => ({
    "web/ns.yaml": namespace(),
    "web/app.yaml": configMap("app", { image }),
    "web/hooks.yaml": [
      configMap("settings", { a: "1" }).replace("metadata: {", `metadata: {annotations: {${HOOK}: PreApply}, `),
      job("migrate", { [HOOK]: "PreApply" }, "ttlSecondsAfterFinished: 100", image),
      job("check", { [HOOK]: "PostApply", [`${HOOK}-delete-policy`]: "HookSucceeded" }, undefined, image),
      job("install", { "helm.sh/hook": "post-install" }, undefined, image),
      job("alarm", { [HOOK]: "OnFailure" }),
    ].join("---\n"),
  });
  await system.repository.commit(files("img:1"));
  await system.addRepository();
  await system.addRelease("web");
  const first = await system.untilRolledOut("web");
  const before = ["+ConfigMap/settings", "+Job/migrate", "*Job/migrate", "+ConfigMap/app"];
  const after = ["+Job/check", "*Job/check", "-Job/check"];
  assert.deepEqual(recorder.next(), [
    ...before,
    "+Job/check",
    "*Job/check",
    "+Job/install",
    "*Job/install",
    "-Job/check",
  ]);
  assert.deepEqual(await listHookRecords(system), [
    "PostApply check Succeeded",
    "PostApply install Succeeded",
    "PreApply ConfigMap/settings Succeeded",
    "PreApply migrate Succeeded",
  ]);
  assert.deepEqual((await system.inventory("web")).inventory!.map((e) => e.name).sort(), ["app", "apps"]);
  const migrate = await recorder.target.get<Unstructured>(JOBS, { namespace: "apps", name: "migrate" });
  assert.equal((migrate.spec as { ttlSecondsAfterFinished?: number }).ttlSecondsAfterFinished, 100);

  // Neither a sync nor an unrelated commit reruns the hooks.
  await request(system, "POST", "sync");
  const same = await system.repository.commit({ "README.md": "new" });
  await system.until("web", (r) => r.status?.source?.revision.endsWith(same) === true, "the commit seen");
  assert.deepEqual(recorder.next(), []);

  await system.repository.commit(files("img:2"));
  await system.until("web", succeeded(2), "second rollout");
  const rerun = ["-Job/migrate", "+Job/migrate", "*Job/migrate", ...after];
  assert.deepEqual(recorder.next(), rerun);
  await request(system, "PUT", "pin", { renderRef: first.status!.renderRef, reason: "2 is slow" });
  const pinned = await system.until("web", succeeded(3), "the pin");
  assert.deepEqual(recorder.next(), after);
  assert.deepEqual(pinned.status!.history!.map((h) => h.action), ["Install", "Upgrade", "Rollback"]);
});

Deno.test("a failed hook blocks the apply and reports the cause, and a sync reruns only that hook", async () => {
  await using system = await startVirtualSystem();
  using recorder = await ChangeRecorder.start(system);
  system.cluster().faults.set({ crash: [{ kind: "Job", name: "migrate" }] });
  await system.repository.commit({
    "web/ns.yaml": namespace(),
    "web/app.yaml": configMap("app", { a: "1" }),
    "web/hooks.yaml": [
      job("backup", { [HOOK]: "PreApply", [`${HOOK}-weight`]: "-1" }),
      job("migrate", { [HOOK]: "PreApply" }),
      job("alarm", { [HOOK]: "OnFailure" }),
    ].join("---\n"),
  });
  await system.addRepository();
  await system.addRelease("web");
  const failed = await system.until(
    "web",
    (r) => hasCondition(r, "RolloutSucceeded", "False", "HookFailed"),
    "HookFailed",
  );
  assert.match(
    condition(failed, "Applied")!.message,
    /^hook migrate \(PreApply\) failed: BackoffLimitExceeded: .*; convoy sync runs it again$/,
  );
  assert.equal(condition(failed, "Applied")!.reason, "HookFailed");
  await eventually(async () => (await listHookRecords(system)).includes("OnFailure alarm Succeeded"), {
    on: "the alarm",
  });
  assert.deepEqual(recorder.next(), [
    "+Job/backup",
    "*Job/backup",
    "+Job/migrate",
    "*Job/migrate",
    "+Job/alarm",
    "*Job/alarm",
  ]);

  system.cluster().faults.set({});
  await request(system, "POST", "sync");
  await system.until("web", succeeded(2), "the retry to succeed");
  assert.deepEqual(recorder.next(), ["-Job/migrate", "+Job/migrate", "*Job/migrate", "+ConfigMap/app"]);
});

Deno.test("no object is deleted until the PreDelete hook succeeds", async () => {
  await using system = await startVirtualSystem();
  using recorder = await ChangeRecorder.start(system);
  await system.repository.commit({
    "web/ns.yaml": namespace(),
    "web/app.yaml": configMap("app", { a: "1" }),
    "web/hooks.yaml": [
      job("backup", { [HOOK]: "PreDelete" }),
      job("bye", { [HOOK]: "PostDelete" }).replace("namespace: apps", "namespace: default"),
    ].join("---\n"),
  });
  await system.addRepository();
  await system.addRelease("web");
  await system.untilRolledOut("web");
  assert.deepEqual(recorder.next(), ["+ConfigMap/app"]);
  system.cluster().faults.set({ crash: [{ kind: "Job", name: "backup" }] });
  await system.client.delete(RELEASES, { namespace: NS, name: "web" });
  const held = await system.until("web", (r) => hasCondition(r, "Applied", "False", "HookFailed"), "the backup failed");
  assert.match(
    condition(held, "Applied")!.message,
    /^Nothing is deleted: hook backup \(PreDelete\) failed: .*hooks=Disabled/,
  );
  assert.deepEqual(recorder.next(), ["+Job/backup", "*Job/backup"]);

  system.cluster().faults.set({});
  await request(system, "POST", "sync");
  await eventually(() => isDeleted(system, "web"), { on: "the Release to be deleted", timeout: 20_000 });
  const changes = recorder.next();
  const at = (text: string) => changes.indexOf(text);
  assert.deepEqual(changes.slice(0, 3), ["-Job/backup", "+Job/backup", "*Job/backup"]);
  assert.ok(at("-ConfigMap/app") > 2 && at("+Job/bye") > at("-ConfigMap/app"), changes.join(" "));
  assert.ok(at("-Job/bye") > at("*Job/bye"), changes.join(" "));
});

Deno.test("Retire runs delete hooks, and Resume runs install hooks", async () => {
  await using system = await startVirtualSystem();
  using recorder = await ChangeRecorder.start(system);
  const hooks = { install: "pre-install", upgrade: "pre-upgrade", backup: "pre-delete" };
  await system.repository.commit({
    "web/ns.yaml": namespace().replace("metadata: {", "metadata: {annotations: {convoy.kumodo.io/prune: Disabled}, "),
    "web/app.yaml": configMap("app", {}),
    "web/hooks.yaml": Object.entries(hooks).map(([name, on]) => job(name, { "helm.sh/hook": on })).join("---\n"),
  });
  await system.addRepository();
  await system.addRelease("web");
  await system.untilRolledOut("web");
  const installed = ["+Job/install", "*Job/install", "+ConfigMap/app"];
  assert.deepEqual(recorder.next(), installed);
  await request(system, "POST", "lifecycle", { action: "Retire" });
  await system.until(
    "web",
    (r) => r.status?.renderRef === undefined && hasCondition(r, "Applied", "Unknown", "Retired"),
    "retired",
  );
  const changes = recorder.next();
  assert.deepEqual(changes.slice(0, 3), ["+Job/backup", "*Job/backup", "-ConfigMap/app"]);
  assert.deepEqual(changes.slice(3).sort(), ["-Job/backup", "-Job/install"]);
  // The health loop removes its own fields from the hook records in its next write.
  assert.deepEqual((await system.inventory("web")).hooks?.filter((h) => h.renderRef !== undefined) ?? [], []);
  await request(system, "POST", "lifecycle", { action: "Resume" });
  await system.untilRolledOut("web");
  assert.deepEqual(recorder.next(), installed);
});

Deno.test("a hook that can never run does not block deletion permanently", async () => {
  await using system = await startVirtualSystem();
  using recorder = await ChangeRecorder.start(system);
  const files = (name: string, hook: string) => ({
    [`${name}/ns.yaml`]: namespace(name),
    [`${name}/app.yaml`]: configMap("app", {}, name),
    [`${name}/hook.yaml`]: hook,
  });
  await system.repository.commit({
    ...files("apps", job("bye", { [HOOK]: "PostDelete" })),
    ...files("db", job("backup", { [HOOK]: "PreDelete" }).replace("namespace: apps", "namespace: none")),
  });
  await system.addRepository();
  for (const name of ["apps", "db"]) await system.addRelease(name);
  for (const name of ["apps", "db"]) {
    await system.untilRolledOut(name);
    await system.client.delete(RELEASES, { namespace: NS, name });
  }
  // The hook's namespace is deleted with the Release, so the hook is skipped with an event.
  await eventually(() => isDeleted(system, "apps"), { on: "the Release to be deleted", timeout: 40_000 });
  assert.ok(!recorder.next().includes("+Job/bye"));

  const expected = /waits for namespace none, which does not exist.*hooks=Disabled/;
  await system.until(
    "db",
    (r) => expected.test(condition(r, "Applied")?.message ?? ""),
    "the missing namespace to be reported",
    40_000,
  );
  await system.client.patch(RELEASES, { namespace: NS, name: "db" }, {
    type: "merge",
    body: { metadata: { annotations: { "convoy.kumodo.io/hooks": "Disabled" } } },
  });
  // A retry may finish the deletion first.
  await request(system, "POST", "sync", {}, "db").catch((e) => assert.equal(e.code, 404));
  await eventually(() => isDeleted(system, "db"), { on: "the Release to be deleted", timeout: 20_000 });
});
