/** Traces of commits, with the source controller, the Release controller and the observer in processes of their own. */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { join } from "node:path";
import { convoyCommand } from "../../../cli/common/self.ts";
import { API_VERSION, HELM_REGISTRIES, RELEASE_SETS, RELEASES, SECRETS } from "../../../shared/api/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { annotated, job } from "../../support/release/hooks.ts";
import { ChartRepository } from "../../support/sources/chart_repository.ts";
import { configMap, deployment } from "../../harness/manifests.ts";
import { OtlpReceiver, type ReceivedSpan } from "../../harness/fixtures/otlp_receiver.ts";
import { NS, startSystem, type System, targetResource } from "../../harness/system.ts";

const JOBS = targetResource("batch", "v1", "jobs", "Job");
const SECRET = "s3cr3t-4f9a1c";
const HOOK = "convoy.kumodo.io/hook";

/** Starts `convoy run` with no other `OTEL_*` variables than these. */
function startRoles(system: System, roles: string, env: Record<string, string>) {
  const [program, ...args] = convoyCommand();
  args.push("run", `--role=${roles}`, `--kubeconfig=${system.ready.kubeconfig}`, "--allow-file-repositories");
  args.push(`--data-dir=${join(system.dir, roles)}`);
  const inherited = Object.entries(Deno.env.toObject()).filter(([name]) => !name.startsWith("OTEL_"));
  const child = new Deno.Command(program!, {
    args,
    clearEnv: true,
    env: { ...Object.fromEntries(inherited), ...env },
    stdout: "null",
    stderr: "piped",
  }).spawn();
  let output: Promise<{ code: number; log: string }> | undefined;
  const log = new Response(child.stderr).text();
  const stop = () =>
    output ??= (async () => {
      child.kill("SIGTERM");
      return { code: (await child.status).code, log: await log };
    })();
  return { stop, [Symbol.asyncDispose]: async () => void await stop() };
}

function createFiles({ image = "img:1", hookImage = "img:1", suspend = false, timeout = "5m" } = {}) {
  const preApply = { [HOOK]: "PreApply", "convoy.kumodo.io/hook-timeout": timeout };
  return {
    "web/migrate.yaml": job("migrate", preApply, { image: hookImage, suspend }),
    "web/db.yaml": annotated(deployment("db", { namespace: NS }), { "convoy.kumodo.io/wave": "-1" }),
    "web/web.yaml": deployment("web", { namespace: NS, image }) +
      (image === "img:broken" ? "  progressDeadlineSeconds: 1\n" : ""),
    "web/smoke.yaml": job("smoke", { [HOOK]: "PostApply" }),
  };
}

/** Computes a trace ID as the manual describes it. */
const toTraceId = (key: string): string => createHash("sha256").update(key).digest("hex").slice(0, 32);
const toCommitTraceId = (commit: string): string => toTraceId(`GitRepository/${NS}/sha1:${commit}`);

function formatSpan({ name, status, attributes }: ReceivedSpan): string {
  const subject = attributes["convoy.hook"] ?? attributes["convoy.wave"];
  return `${name}${subject ? ` ${subject}` : ""}: ${attributes["convoy.result"]} ${status}`;
}

/** Waits until the trace has the expected spans. Checks that it has no others, and that they form one tree. */
async function expectTrace(receiver: OtlpReceiver, traceId: string, expected: string[]): Promise<ReceivedSpan[]> {
  const list = () => receiver.spans.filter((span) => span.traceId === traceId);
  const isComplete = () => expected.every((text) => list().map(formatSpan).includes(text));
  await eventually(isComplete, { timeout: 60_000, every: 50 }).catch(() => {});
  const spans = list();
  assert.deepEqual(spans.map(formatSpan).sort(), expected.toSorted());
  const names = new Map(spans.map((span) => [span.spanId, span.name]));
  assert.equal(names.size, spans.length, "span IDs are unique");
  for (const { name, parentId } of spans) {
    const parent = name === "fetch" ? /^$/ : /^(pin|render|roll)/.test(name) ? /^fetch$/ : /^roll/;
    assert.match(names.get(parentId) ?? parentId, parent, `the parent of ${name}`);
  }
  return spans;
}

const FETCHED = "fetch: Succeeded OK";
const RENDERED = [FETCHED, "render: Succeeded OK"];
const MIGRATED = [...RENDERED, "hook migrate: Succeeded OK", "wave -1: Succeeded OK"];
const SUCCEEDED = [
  ...MIGRATED,
  "wave 0: Succeeded OK",
  "hook smoke: Succeeded OK",
  "health: Healthy OK",
  "rollout: Succeeded OK",
];

Deno.test("one trace follows a commit across three processes", async (t) => {
  await using receiver = new OtlpReceiver();
  await using charts = await ChartRepository.start();
  await using system = await startSystem({ flags: { role: ["apiserver"] } });
  const env = (service: string) => ({
    OTEL_EXPORTER_OTLP_ENDPOINT: receiver.url,
    OTEL_EXPORTER_OTLP_HEADERS: "x-tenant=platform",
    OTEL_RESOURCE_ATTRIBUTES: "deployment.environment.name=test",
    OTEL_SERVICE_NAME: service,
    OTEL_BSP_SCHEDULE_DELAY: "20",
  });
  await using processes = new AsyncDisposableStack();
  processes.use(startRoles(system, "cluster,gitrepository,helmregistry,releaseset", env("sources")));
  processes.use(startRoles(system, "health,drift", { ...env("observer"), OTEL_EXPORTER_OTLP_PROTOCOL: "http/json" }));
  let controller = processes.use(startRoles(system, "release", env("release")));
  const commit = async (files: Record<string, string | null>) => toCommitTraceId(await system.repository.commit(files));
  const untilHookRuns = () =>
    eventually(async () => {
      const renderRef = (await system.release("web")).status?.history?.findLast((e) => !e.finishedAt)?.renderRef;
      const { hooks = [] } = await system.inventory("web");
      return hooks.some((hook) => hook.renderRef === renderRef && hook.startedAt && hook.assessedRun === hook.run);
    }, { timeout: 60_000, every: 50 });

  await t.step("fetch, render, hooks, waves and health", async () => {
    const traceId = await commit(createFiles());
    await system.addRepository();
    await system.addRelease("web");
    const spans = await expectTrace(receiver, traceId, SUCCEEDED);
    for (const { name, attributes } of spans) {
      assert.equal(attributes["service.name"], { fetch: "sources", health: "observer" }[name] ?? "release");
      assert.equal(attributes["deployment.environment.name"], "test");
      assert.equal(attributes["convoy.release"], name === "fetch" ? undefined : `${NS}/web`);
    }
    const steps = spans.filter(({ name }) => !["rollout", "health"].includes(name));
    assert.deepEqual(
      steps.sort((a, b) => a.start - b.start || a.end - b.end).map((span) => formatSpan(span).split(":")[0]),
      ["fetch", "render", "hook migrate", "wave -1", "wave 0", "hook smoke"],
    );
    for (const { path, headers } of receiver.requests) {
      assert.deepEqual([path, headers.get("x-tenant")], ["/v1/traces", "platform"]);
    }
  });

  await t.step("a failed hook", async () => {
    const traceId = await commit(createFiles({ hookImage: "img:broken" }));
    await expectTrace(receiver, traceId, [...RENDERED, "hook migrate: Failed Error", "rollout: HookFailed Error"]);
  });

  await t.step("a hook that times out", async () => {
    const traceId = await commit(createFiles({ suspend: true, timeout: "1s" }));
    await expectTrace(receiver, traceId, [...RENDERED, "hook migrate: TimedOut Error", "rollout: HookFailed Error"]);
  });

  await t.step("a superseded rollout is not OK, and neither is a degraded one", async () => {
    const superseded = await commit(createFiles({ suspend: true }));
    await untilHookRuns();
    const degraded = await commit(createFiles({ image: "img:broken" }));
    await expectTrace(receiver, superseded, [
      ...RENDERED,
      "hook migrate: Superseded Unset",
      "rollout: Superseded Unset",
    ]);
    await expectTrace(receiver, degraded, [
      ...MIGRATED,
      "wave 0: Failed Error",
      "health: Degraded Error",
      "rollout: Failed Error",
    ]);
  });

  await t.step("a restarted controller continues the trace", async () => {
    const traceId = await commit(createFiles({ suspend: true, image: "img:2" }));
    await untilHookRuns();
    await controller.stop();
    controller = processes.use(startRoles(system, "release", env("release")));
    const target = await system.cluster().client();
    const metadata = { namespace: NS, name: "migrate" };
    const resumed = { apiVersion: "batch/v1", kind: "Job", metadata, spec: { suspend: false } };
    await target.apply(JOBS, resumed, { fieldManager: "test", force: true })
      .finally(target.close);
    await expectTrace(receiver, traceId, SUCCEEDED);
  });

  await t.step("a chart, a commit to its values, and a render error that quotes a Secret", async () => {
    const template = `{{ if .Values.fail }}{{ fail .Values.password }}{{ end }}\n` +
      configMap("chart", { color: "{{ .Values.color }}", password: "{{ .Values.password }}" }, NS);
    await charts.add("web", "1.0.0", { "templates/a.yaml": template });
    const metadata = { namespace: NS, name: "charts" };
    const stringData = { "values.yaml": `password: ${SECRET}` };
    await system.apply(SECRETS, { apiVersion: "v1", kind: "Secret", metadata, stringData });
    const registry = { apiVersion: API_VERSION, kind: "HelmRegistry", metadata, spec: { url: charts.url } };
    await system.apply(HELM_REGISTRIES, registry);
    // Until it is settled, a Release has a render span for every commit.
    await system.client.delete(RELEASES, { namespace: NS, name: "web" });
    await eventually(async () => (await system.client.list(RELEASES)).items.length === 0, { timeout: 60_000 });
    await expectTrace(receiver, await commit({ "values.yaml": "color: red" }), [FETCHED]);
    const source = { chart: { registry: "charts", name: "web", version: "1.0.0" } };
    const valuesFrom = [{ kind: "Secret", name: "charts" }];
    const helm = { valuesRepository: "apps", valuesFiles: ["$values/values.yaml"], valuesFrom };
    await system.addRelease("chart", { spec: { source, render: { helm } } });
    const { status } = await system.untilRolledOut("chart");
    const expected = [...RENDERED, "wave 0: Succeeded OK", "health: Healthy OK", "rollout: Succeeded OK"];
    await expectTrace(receiver, toTraceId(`HelmRegistry/${NS}/charts/${status!.source!.revision}`), expected);
    await expectTrace(receiver, await commit({ "values.yaml": "color: blue" }), expected);
    await expectTrace(receiver, await commit({ "values.yaml": "fail: true" }), [FETCHED, "render: RenderFailed Error"]);
  });

  await t.step("the Releases of a set are in the trace of the commit that it pins", async () => {
    await system.client.delete(RELEASES, { namespace: NS, name: "chart" });
    await eventually(async () => (await system.client.list(RELEASES)).items.length === 0, { timeout: 60_000 });
    const traceId = await commit({ "set/a.yaml": configMap("set", { a: "1" }, NS) });
    await expectTrace(receiver, traceId, [FETCHED]);
    const template = { spec: { source: { git: { repository: "apps", path: "set" } } } };
    const spec = { clusters: { names: ["c1"] }, template };
    const metadata = { namespace: NS, name: "set" };
    await system.apply(RELEASE_SETS, { apiVersion: API_VERSION, kind: "ReleaseSet", metadata, spec });
    const steps = ["pin: Succeeded OK", "wave 0: Succeeded OK", "health: Healthy OK", "rollout: Succeeded OK"];
    await expectTrace(receiver, traceId, [...RENDERED, ...steps]);
  });

  await t.step("a failed fetch reports only its reason", async () => {
    await system.addRepository({ url: `${system.repository.url}/${SECRET}` }, "missing");
    const isFailure = ({ attributes }: ReceivedSpan) => attributes["convoy.source"] === `GitRepository/${NS}/missing`;
    const span = await eventually(() => receiver.spans.find(isFailure), { timeout: 60_000, every: 50 });
    assert.deepEqual([span.name, span.status, span.parentId], ["fetch", "Error", ""]);
  });

  await processes.disposeAsync();
  for (const { text } of receiver.requests) assert.ok(!text.includes(SECRET) && !text.includes(btoa(SECRET)));
  const succeeded = receiver.spans.filter((span) => formatSpan(span) === "rollout: Succeeded OK");
  assert.equal(succeeded.length, 5, "no rollout is reported again later");
});

Deno.test("spans are exported on shutdown, and a collector that hangs blocks neither rollouts nor the exit", async () => {
  await using receiver = new OtlpReceiver();
  await using stuck = new OtlpReceiver();
  stuck.hangs = true;
  await using system = await startSystem({ flags: { role: ["apiserver"] } });
  const hour = "3600000";
  await using sources = startRoles(system, "cluster,gitrepository", {
    OTEL_EXPORTER_OTLP_TRACES_ENDPOINT: `${receiver.url}/custom`,
    OTEL_BSP_SCHEDULE_DELAY: hour,
  });
  await using controller = startRoles(system, "release", {
    OTEL_EXPORTER_OTLP_ENDPOINT: stuck.url,
    OTEL_EXPORTER_OTLP_TIMEOUT: hour,
    OTEL_BSP_EXPORT_TIMEOUT: hour,
    OTEL_BSP_SCHEDULE_DELAY: "0",
  });
  await using observer = startRoles(system, "health,drift", {
    OTEL_EXPORTER_OTLP_ENDPOINT: receiver.url,
    OTEL_EXPORTER_OTLP_PROTOCOL: "grpc",
  });
  const commit = await system.repository.commit(createFiles());
  await system.addRepository();
  await system.addRelease("web");
  await system.untilRolledOut("web");
  await eventually(() => stuck.requests.length > 0, { timeout: 60_000, every: 50 });
  assert.equal(receiver.requests.length, 0);

  const stopped = await Promise.all([sources, controller, observer].map(({ stop }) => stop()));
  assert.deepEqual(stopped.map(({ code }) => code), [0, 0, 0]);
  assert.match(stopped[2]!.log, /Tracing is off.*OTEL_EXPORTER_OTLP_PROTOCOL is .*grpc.* must be http\/protobuf/);
  assert.deepEqual(receiver.requests.map(({ path }) => path), ["/custom"]);
  await expectTrace(receiver, toCommitTraceId(commit), [FETCHED]);
});
