/** Restores a backup that is older than what the target cluster runs. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { startProcess } from "../../../cli/run/process.ts";
import { completeRunOptions } from "../../../cli/run/run_options.ts";
import { silentLogger } from "../../../shared/base/runtime/mod.ts";
import {
  API_VERSION,
  type Release,
  RELEASE_SETS,
  RELEASES,
  RESTORE_CONFIRMED,
  RESTORED,
} from "../../../shared/api/mod.ts";
import type { Resource, Unstructured } from "../../../shared/kube/client/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { configMap, deployment } from "../../harness/manifests.ts";
import { RESTART_MODE } from "../../harness/restarts.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import {
  condition,
  CONFIG_MAPS,
  DEPLOYMENTS,
  hasCondition,
  NS,
  startSystem,
  targetResource,
} from "../../harness/system.ts";

const JOBS = targetResource("batch", "v1", "jobs", "Job");
const SECRETS = targetResource("", "v1", "secrets", "Secret");
const config = (name: string, v: string) => configMap(name, { v }, NS);
const files = (v: string) => ({
  "web/config.yaml": config("web", v),
  "web/app.yaml": deployment("web", { namespace: NS, image: `web:${v}` }),
  "web/job.yaml": `apiVersion: batch/v1
kind: Job
metadata: {name: migrate, namespace: ${NS}, annotations: {convoy.kumodo.io/hook: PreApply}}
spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: "migrate:${v}"}]}}}`,
  "chart/Chart.yaml": "{apiVersion: v2, name: chart, version: 1.0.0}",
  "chart/templates/secret.yaml": `apiVersion: v1
kind: Secret
metadata: {name: chart}
stringData: {v: ${v}, password: "{{ randAlphaNum 16 }}"}`,
  ...Object.fromEntries(["pruned", "pinned", "fleet"].map((name) => [`${name}/config.yaml`, config(name, v)])),
});

Deno.test("a restore does not revert, orphan or repeat what happened after the backup", {
  ignore: Boolean(RESTART_MODE),
}, async (t) => {
  await using system = await startSystem({ flags: { role: ["apiserver"] } });
  await using stack = new AsyncDisposableStack();
  const startLoops = async () => {
    const options = completeRunOptions({
      role: ["controller-manager,observer"],
      kubeconfig: system.ready.kubeconfig!,
      dataDir: join(system.dir, "loops"),
      listen: "127.0.0.1:0",
      issue: [],
      metricsListen: "none",
      simclusters: "0",
      workersPerCluster: "2",
      resync: "600",
      allowFileRepositories: true,
      logFormat: "text",
      logLevel: "info",
    });
    const running = await startProcess(options, { logger: silentLogger, signal: new AbortController().signal });
    return stack.adopt(running, () => running.stop());
  };
  const loops = await startLoops();
  const { client, repository } = system;
  const target = await system.cluster().client();
  const file = join(system.dir, "backup");
  const convoy = async (...args: string[]) => {
    const { code, err } = await runConvoy(system.ready.kubeconfig!, ...args);
    assert.equal(code, 0, err);
  };
  const live = (name: string, resource: Resource = CONFIG_MAPS) =>
    target.get<Unstructured>(resource, { namespace: NS, name });
  const patch = (name: string, body: object) =>
    client.patch(RELEASES, { namespace: NS, name }, { type: "merge", body });
  const untilValue = (name: string, v: string) =>
    eventually(() => live(name).then(({ data }) => (data as { v: string }).v === v, () => false), {
      on: name,
    });
  const untilAt = (name: string, commit: string) =>
    system.until(name, (r) =>
      !r.metadata.annotations?.[RESTORED] && hasCondition(r, "RolloutSucceeded", "True") &&
      r.status!.source!.revision.endsWith(commit), commit);
  const untilReason = async (name: string, reason: string) =>
    condition(await system.until(name, (r) => condition(r, "Applied")?.reason === reason, reason), "Applied")!.message!;

  const first = await repository.commit({
    ...files("one"),
    "edited/config.yaml": config("edited", "one"),
    "other/config.yaml": config("edited", "two"),
    "retired/config.yaml": config("retired", "one"),
    "deleted/config.yaml": config("deleted", "one"),
    "pruned/moved.yaml": config("moved", "one"),
  });
  await system.addRepository();
  const names = ["web", "chart", "pruned", "pinned", "edited", "deleted"];
  await Promise.all([
    ...names.map((name) =>
      system.addRelease(name, { spec: { drift: { mode: name === "pinned" ? "Report" : "Correct" } } })
    ),
    system.addRelease("retired", { spec: { desiredState: "Retired" } }),
    system.apply(RELEASE_SETS, {
      apiVersion: API_VERSION,
      kind: "ReleaseSet",
      metadata: { name: "fleet", namespace: NS },
      spec: {
        clusters: { selector: {} },
        template: { spec: { source: { git: { repository: "apps", path: "fleet" } } } },
      },
    }),
  ]);
  await untilValue("fleet", "one");
  const member = (await client.list<Release>(RELEASES)).items.find((r) =>
    r.metadata.name.startsWith("fleet")
  )!.metadata.name;
  for (const name of [...names, member]) await untilAt(name, first);
  await patch("pinned", { spec: { pin: { renderRef: (await system.release("pinned")).status!.renderRef } } });
  await convoy("backup", file);

  const second = await repository.commit({
    ...files("two"),
    "pruned/temp.yaml": config("temp", "two"),
    "pruned/moved.yaml": null,
    "web/moved.yaml": config("moved", "one"),
  });
  await Promise.all([
    patch("pinned", { spec: { pin: null } }),
    system.addRelease("edited", { path: "other" }),
    patch("retired", { spec: { desiredState: "Running" } }),
    client.delete(RELEASES, { namespace: NS, name: "deleted" }),
  ]);
  for (const name of ["web", "chart", "pruned", "pinned", "retired", member]) await untilAt(name, second);
  await untilValue("edited", "two");
  await eventually(() => system.release("deleted").then(() => false, (error) => error.code === 404));
  const snapshot = async () =>
    (await Promise.all([
      live("web", DEPLOYMENTS),
      live("chart", SECRETS),
      ...["web", "moved", "pinned", "edited", "retired", "fleet"].map((name) => live(name)),
    ])).map(({ metadata }) => `${metadata.name} ${metadata.uid} ${metadata.generation ?? metadata.resourceVersion}`);
  // --overwrite requires this: a reconcile in progress could write its status over the restored one.
  await loops.stop();
  const before = await snapshot();
  const job = await live("migrate", JOBS);

  const folder = new URL(repository.url).pathname;
  await Deno.rename(folder, `${folder}.away`);
  await convoy("restore", file, "--overwrite");
  await startLoops();

  await t.step("nothing is corrected while Git is unreachable", async () => {
    // A fixed commit may be available without the remote.
    await system.until(member, (r) => /^Restore/.test(condition(r, "Applied")?.reason ?? ""), "the restore");
    for (const name of names) {
      assert.doesNotMatch(await untilReason(name, "RestorePending"), /remains applied/);
    }
    await system.until("web", (r) => hasCondition(r, "InSync", "False"), "drift");
    assert.deepEqual(await snapshot(), before);
  });
  await Deno.rename(`${folder}.away`, folder);

  await t.step("Releases catch up without repeating a hook or generating a password", async () => {
    for (const name of ["web", "chart", "pruned", member]) await untilAt(name, second);
    assert.equal((await live("migrate", JOBS)).metadata.uid, job.metadata.uid);
    assert.deepEqual(await snapshot(), before);
  });

  await t.step("an outdated pin, spec, retirement or Release is reported instead of applied", async () => {
    assert.match(await untilReason("pinned", "RestoreBlocked"), /revert ConfigMap.*pinned/);
    assert.match(await untilReason("edited", "RestoreBlocked"), /revert ConfigMap.*edited \(\.data\.v\)/);
    assert.match(await untilReason("retired", "RestoreBlocked"), /uninstall/);
    assert.match(await untilReason("deleted", "RestoreBlocked"), /install the application again.*Delete or retire/);
    const { kubeconfig = "" } = system.ready;
    assert.match(
      (await runConvoy(kubeconfig, "get", "releases", "-A", "-o", "wide")).out,
      /deleted +c1 +\S+ +False .*restore-confirmed/,
    );
    assert.match(
      (await runConvoy(kubeconfig, "sync", "deleted", "--wait", "--timeout=60")).err,
      /was not applied: RestoreBlocked/,
    );
    await system.addRelease("edited", { path: "other" });
    await untilAt("edited", second);
    assert.deepEqual(await snapshot(), before);
    await patch("pinned", { metadata: { annotations: { [RESTORE_CONFIRMED]: "true" } } });
    await untilValue("pinned", "one");
  });

  await t.step("an object that is in neither the backup nor the source is pruned", async () => {
    await patch("pruned", { spec: { suspend: true } });
    await untilReason("pruned", "Suspended");
    // The prune waits until the Release of the set has read the same commit.
    const third = await repository.commit({ "pruned/temp.yaml": null, "fleet/config.yaml": config("fleet", "three") });
    await live("temp");
    await convoy("restore", file, "--overwrite");
    await untilAt("pruned", third);
    await eventually(() => live("temp").then(() => false, (error) => error.code === 404), {
      on: "the prune",
    });
  });
});
