import assert from "node:assert/strict";
import { driftRole } from "./mod.ts";
import {
  availableStatus,
  configMap,
  crd,
  createEnvironment,
  custom,
  deployment,
  getResource,
  NS,
} from "../../tests/support/observer/environment.ts";
import { RELEASES } from "../../shared/api/mod.ts";

const countDryRuns = (requests: readonly { method: string; path: string }[]) =>
  requests.filter((r) => r.method === "PATCH" && r.path.includes("dryRun=All")).length;

Deno.test("drift: matching objects are InSync and record the Render that was checked", async () => {
  await using env = await createEnvironment();
  await env.createRelease("shop");
  env.start(driftRole);
  const ref = await env.rollOut("shop", configMap("cfg", { a: "1" }), deployment("web", "web:1"));
  assert.equal(await env.untilCondition("shop", "InSync", "True/InSync"), "2 objects match the render");
  for (const name of ["ConfigMap/cfg", "Deployment/web"]) {
    const { verifiedSettings, template, ...drift } = (await env.entry("shop", name))!.drift!;
    assert.deepEqual(drift, { state: "InSync", checkedRenderRef: ref });
    assert.ok(verifiedSettings);
    assert.equal(template !== undefined, name === "Deployment/web");
  }
  assert.ok(env.requests.every((r) => r.method !== "PATCH"), "unchanged objects need no dry run");
});

Deno.test("drift: a manual edit sets InSync to False, records the paths and leaves Applied unchanged", async () => {
  await using env = await createEnvironment();
  await env.createRelease("shop");
  env.start(driftRole);
  const web = deployment("web", "web:1");
  const cfg = configMap("cfg", { a: "1" });
  const ref = await env.rollOut("shop", cfg, web);
  await env.untilCondition("shop", "InSync", "True/InSync");
  await env.edit(web, { spec: { replicas: 5, template: { spec: { containers: [{ name: "c", image: "evil:9" }] } } } });
  const message = await env.untilCondition("shop", "InSync", "False/Drifted");
  const { managedFields } = (await env.target.get(getResource(web), { namespace: NS, name: "web" })).metadata;
  const { time } = managedFields!.find(({ manager }) => manager === "edit")!;
  assert.equal(message, `1 of 2 objects differs from the render: Deployment t1/web (changed by edit at ${time})`);
  assert.deepEqual(env.requests.filter((r) => r.method === "GET" && r.path.endsWith("/deployments/web")), []);
  const patches = env.requests.filter((r) => r.method === "PATCH");
  assert.ok(patches.length > 0 && patches.every((r) => r.path.includes("dryRun=All")), "every patch is a dry run");
  assert.ok(patches.every((r) => r.path.includes("fieldManager=convoy")), "dry runs use the apply's field manager");
  const { template, ...drift } = (await env.entry("shop", "Deployment/web"))!.drift!;
  assert.ok(template);
  assert.deepEqual(drift, {
    state: "Drifted",
    fields: ["/spec/replicas", "/spec/template/spec/containers[name=c]/image"],
    changedBy: [{ manager: "edit", time }],
    checkedRenderRef: ref,
  });
  assert.equal((await env.condition("shop", "Applied"))?.text, "True/Applied");
  assert.equal((await env.entry("shop", "ConfigMap/cfg"))?.drift?.state, "InSync");
  // Reverting the edit brings the Release back in sync.
  await env.edit(web, { spec: { replicas: 2, template: { spec: { containers: [{ name: "c", image: "web:1" }] } } } });
  await env.untilCondition("shop", "InSync", "True/InSync");
});

Deno.test("drift: status changes and fields added by other field managers are not drift", async () => {
  await using env = await createEnvironment();
  await env.createRelease("shop");
  env.start(driftRole);
  const web = deployment("web", "web:1");
  const cfg = configMap("cfg", { a: "1" });
  await env.rollOut("shop", cfg, web);
  await env.untilCondition("shop", "InSync", "True/InSync");
  await env.advance(2000);
  env.requests.length = 0;
  await env.setObjectStatus(web, availableStatus(1));
  await env.advance(3000);
  assert.equal(countDryRuns(env.requests), 0, "a status change needs no dry run");
  await env.edit(cfg, { data: { theirs: "x" }, metadata: { annotations: { note: "y" } } });
  await env.advance(3000);
  assert.equal((await env.condition("shop", "InSync"))?.text, "True/InSync");
  assert.equal(countDryRuns(env.requests), 0, "a change to another manager's fields needs no dry run");
  await env.edit(cfg, { data: { a: "2" } });
  await env.untilCondition("shop", "InSync", "False/Drifted");
});

Deno.test("drift: a manually deleted object is Missing and counts as drift", async () => {
  await using env = await createEnvironment();
  await env.createRelease("shop");
  env.start(driftRole);
  const cfg = configMap("cfg", { a: "1" });
  await env.rollOut("shop", cfg);
  await env.untilCondition("shop", "InSync", "True/InSync");
  await env.target.delete(getResource(cfg), { namespace: NS, name: "cfg" });
  assert.match(await env.untilCondition("shop", "InSync", "False/Drifted"), /ConfigMap t1\/cfg \(missing\)/);
  assert.equal((await env.entry("shop", "ConfigMap/cfg"))?.drift?.state, "Missing");
  await env.apply("shop", cfg);
  await env.untilCondition("shop", "InSync", "True/InSync");
});

Deno.test("drift: an object whose owner label was removed is Drifted, not Missing", async () => {
  await using env = await createEnvironment();
  await env.createRelease("shop");
  env.start(driftRole);
  const cfg = configMap("cfg", { a: "1" });
  await env.rollOut("shop", cfg);
  await env.untilCondition("shop", "InSync", "True/InSync");
  await env.edit(cfg, { metadata: { labels: { "convoy.kumodo.io/release-uid": null } } });
  await env.untilCondition("shop", "InSync", "False/Drifted");
  const { drift } = (await env.entry("shop", "ConfigMap/cfg"))!;
  assert.equal(drift?.state, "Drifted");
  assert.ok(drift?.fields?.every((f) => f.startsWith("/metadata/labels")), String(drift?.fields));
});

Deno.test("drift: a rollout never sets InSync to False", async () => {
  await using env = await createEnvironment();
  await env.createRelease("shop");
  env.start(driftRole);
  const old = configMap("cfg", { a: "1" });
  const next = configMap("cfg", { a: "2" });
  const first = await env.rollOut("shop", old);
  await env.untilCondition("shop", "InSync", "True/InSync");
  const seen = new Set<string>();
  const recordCondition = async () => seen.add((await env.condition("shop", "InSync"))!.text);
  const second = await env.startRollout("shop", next);
  for (let i = 0; i < 30; i++) await env.advance(100).then(recordCondition);
  const { state, checkedRenderRef } = (await env.entry("shop", "ConfigMap/cfg"))!.drift!;
  assert.deepEqual([state, checkedRenderRef], ["InSync", first]);
  await env.apply("shop", next);
  for (let i = 0; i < 10; i++) await env.advance(100).then(recordCondition);
  await env.markApplied("shop", second);
  await env.until("the object is checked against the new Render", async () => {
    await recordCondition();
    return (await env.entry("shop", "ConfigMap/cfg"))?.drift?.checkedRenderRef === second;
  });
  await env.untilCondition("shop", "InSync", "True/InSync");
  assert.deepEqual([...seen].filter((s) => s.startsWith("False")), []);
});

Deno.test("drift: a stale watch cache does not cause false drift after an apply", async () => {
  await using env = await createEnvironment();
  await env.createRelease("shop");
  env.start(driftRole);
  await env.rollOut("shop", configMap("cfg", { a: "1" }));
  await env.untilCondition("shop", "InSync", "True/InSync");
  env.freezeWatches();
  const second = await env.rollOut("shop", configMap("cfg", { a: "2" }));
  await env.until(
    "the object is checked against the new Render",
    async () => (await env.entry("shop", "ConfigMap/cfg"))?.drift?.checkedRenderRef === second,
  );
  assert.equal((await env.entry("shop", "ConfigMap/cfg"))?.drift?.state, "InSync");
  await env.advance(5000);
  env.requests.length = 0;
  await env.advance(10_000);
  assert.equal(countDryRuns(env.requests), 0, "a result that is newer than the watch cache stays valid");
});

Deno.test("drift: spec.drift.ignore excludes paths, and changing it triggers a new check", async () => {
  await using env = await createEnvironment();
  await env.createRelease("shop", {
    drift: { mode: "Report", ignore: [{ kind: "Deployment", paths: ["/spec/replicas"] }] },
  });
  env.start(driftRole);
  const web = deployment("web", "web:1");
  await env.rollOut("shop", web);
  await env.untilCondition("shop", "InSync", "True/InSync");
  await env.edit(web, { spec: { replicas: 7 } });
  await env.advance(3000);
  assert.equal((await env.condition("shop", "InSync"))?.text, "True/InSync");
  const release = await env.get("shop");
  release.spec.drift = { mode: "Report" };
  await env.client.update(RELEASES, release);
  await env.untilCondition("shop", "InSync", "False/Drifted");
});

Deno.test("drift: a change to an ignored field needs no dry run", async () => {
  await using env = await createEnvironment();
  await env.createRelease("shop", { drift: { mode: "Report", ignore: [{ paths: ["/spec/replicas"] }] } });
  env.start(driftRole);
  const web = deployment("web", "web:1");
  await env.rollOut("shop", web);
  await env.untilCondition("shop", "InSync", "True/InSync");
  await env.advance(2000);
  env.requests.length = 0;
  for (const replicas of [5, 6, 7]) {
    await env.edit(web, { spec: { replicas } });
    await env.advance(1000);
  }
  assert.equal(countDryRuns(env.requests), 0);
  await env.edit(web, { spec: { replicas: 8, template: { spec: { containers: [{ name: "c", image: "evil:9" }] } } } });
  await env.until("the image change triggers a dry run", () => countDryRuns(env.requests) > 0);
});

Deno.test("drift: a field that a previous tool set and the manifest lacks is drift until the next apply", async () => {
  await using env = await createEnvironment();
  await env.createRelease("shop");
  env.start(driftRole);
  const cfg = configMap("cfg", { a: "1" });
  await env.rollOut("shop", cfg);
  await env.untilCondition("shop", "InSync", "True/InSync");
  const old = {
    metadata: { annotations: { "kubectl.kubernetes.io/last-applied-configuration": "{}" } },
    data: { old: "x" },
  };
  await env.edit(cfg, old, "kubectl-client-side-apply");
  await env.untilCondition("shop", "InSync", "False/Drifted");
  assert.deepEqual((await env.entry("shop", "ConfigMap/cfg"))?.drift?.fields, [
    "/data/old",
    "/metadata/annotations/kubectl.kubernetes.io~1last-applied-configuration",
  ]);
  await env.apply("shop", cfg);
  await env.untilCondition("shop", "InSync", "True/InSync");
  assert.deepEqual(
    (await env.target.get<never>(getResource(cfg), { namespace: NS, name: "cfg" }) as { data: object }).data,
    {
      a: "1",
    },
  );
});

Deno.test("drift: a difference in an immutable field is reported with its path", async () => {
  await using env = await createEnvironment();
  await env.createRelease("shop");
  env.start(driftRole);
  const job = (image: string) => ({
    apiVersion: "batch/v1",
    kind: "Job",
    metadata: { name: "once", namespace: NS },
    spec: { template: { spec: { restartPolicy: "Never", containers: [{ name: "c", image }] } } },
  });
  await env.rollOut("shop", job("a"));
  await env.untilCondition("shop", "InSync", "True/InSync");
  const { metadata } = await env.target.get(getResource(job("a")), { namespace: NS, name: "once" });
  await env.target.delete(getResource(job("a")), { namespace: NS, name: "once" });
  const { labels, annotations } = metadata;
  await env.target.create(getResource(job("a")), {
    ...job("b"),
    metadata: { name: "once", namespace: NS, labels: labels!, annotations: annotations! },
  });
  await env.untilCondition("shop", "InSync", "False/Drifted");
  assert.deepEqual((await env.entry("shop", "Job/once"))?.drift?.fields, ["/spec/template"]);
});

Deno.test("drift: an invalid ignore path is reported in one event and ignores nothing", async () => {
  await using env = await createEnvironment();
  // Admission rejects this path, but a Release may have been stored without that validation.
  const ignore = [{ paths: ["/spec/ports[port=53"] }];
  await env.createRelease("shop", { drift: { mode: "Report", ignore } });
  env.start(driftRole);
  const cfg = configMap("cfg", { a: "1" });
  await env.rollOut("shop", cfg);
  await env.untilCondition("shop", "InSync", "True/InSync");
  await env.edit(cfg, { data: { a: "2" } });
  await env.untilCondition("shop", "InSync", "False/Drifted");
  assert.equal(env.events.filter((event) => event.includes("IgnoreUnreadable")).length, 1);
  assert.match(
    env.events[0]!,
    /^IgnoreUnreadable: spec.drift.ignore: Cannot parse the path "\/spec\/ports\[port=53": expected a path such as/,
  );
});

Deno.test("drift: a drifted Secret is reported without its values and is not modified", async () => {
  await using env = await createEnvironment();
  await env.createRelease("shop");
  env.start(driftRole);
  const secret = {
    apiVersion: "v1",
    kind: "Secret",
    metadata: { name: "key", namespace: NS },
    data: { token: btoa("period: 12h\n") },
  };
  await env.rollOut("shop", secret);
  await env.untilCondition("shop", "InSync", "True/InSync");
  await env.edit(secret, { data: { token: btoa("period: 6h\n") } });
  await env.untilCondition("shop", "InSync", "False/Drifted");
  const inventory = await env.inventory("shop");
  const release = await env.get("shop");
  assert.deepEqual(inventory.inventory?.[0]?.drift?.fields, ["/data/token"]);
  const text = JSON.stringify([inventory, release]);
  for (const value of ["period: 12h\n", "period: 6h\n"]) {
    assert.ok(!text.includes(btoa(value)) && !text.includes(value.trim()), "a Secret value leaked into the status");
  }
  const live = await env.target.get<never>(getResource(secret), { namespace: NS, name: "key" });
  assert.equal((live as { data: { token: string } }).data.token, btoa("period: 6h\n"));
});

Deno.test("drift: in a schemaless field, changed values are drift and added fields are not", async () => {
  await using env = await createEnvironment();
  await env.addCrd(crd("Loose", { type: "object", "x-kubernetes-preserve-unknown-fields": true }));
  await env.createRelease("shop");
  env.start(driftRole);
  const before = custom("Loose", { run: { image: "app:1" } });
  const desired = custom("Loose", { run: { image: "app:2", args: ["a", "b"] } });
  await env.rollOut("shop", desired);
  await env.untilCondition("shop", "InSync", "True/InSync");
  await env.edit(desired, { spec: { run: { extra: { sidecar: true } } } });
  await env.advance(2000);
  assert.equal((await env.condition("shop", "InSync"))?.text, "True/InSync");
  await env.edit(desired, { spec: { run: { image: before.spec && "app:1", args: null } } });
  await env.untilCondition("shop", "InSync", "False/Drifted");
  assert.deepEqual((await env.entry("shop", "Loose/x"))?.drift?.fields, ["/spec/run/args", "/spec/run/image"]);
});

Deno.test("drift: quantities are compared by value and plain strings are compared literally", async () => {
  await using env = await createEnvironment();
  const pattern =
    "^(\\+|-)?(([0-9]+(\\.[0-9]*)?)|(\\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\\+|-)?(([0-9]+(\\.[0-9]*)?)|(\\.[0-9]+))))?$";
  await env.addCrd(crd("Quota", {
    type: "object",
    properties: {
      quota: { anyOf: [{ type: "integer" }, { type: "string" }], pattern, "x-kubernetes-int-or-string": true },
      plain: { type: "string" },
    },
  }));
  await env.createRelease("shop");
  env.start(driftRole);
  const web = deployment("web", "web:1");
  Object.assign(web.spec.template.spec.containers[0]!, {
    resources: { requests: { cpu: "1000m", memory: "1000M" }, limits: { cpu: 1.5, memory: "3072Mi" } },
  });
  const quota = custom("Quota", { quota: "12000m", plain: "1000m" });
  await env.rollOut("shop", web, quota, configMap("cfg", { cpu: "1000m" }));
  await env.untilCondition("shop", "InSync", "True/InSync");
  // Simulate a controller that normalizes the quantity.
  await env.edit(quota, { spec: { quota: "12" } });
  await env.advance(2500);
  assert.equal((await env.condition("shop", "InSync"))?.text, "True/InSync");
  await env.edit(quota, { spec: { plain: "1" } });
  await env.edit(configMap("cfg", {}), { data: { cpu: "1" } });
  await env.until(
    "both plain strings are drift",
    async () =>
      (await env.entry("shop", "ConfigMap/cfg"))?.drift?.state === "Drifted" &&
      (await env.entry("shop", "Quota/x"))?.drift?.state === "Drifted",
  );
  assert.deepEqual((await env.entry("shop", "Quota/x"))?.drift?.fields, ["/spec/plain"]);
  assert.equal((await env.entry("shop", "Deployment/web"))?.drift?.state, "InSync");
});

Deno.test("drift: applied null and empty values are not drift", async () => {
  await using env = await createEnvironment();
  await env.addCrd(crd("App", {
    type: "object",
    properties: {
      limit: { type: "object", nullable: true, properties: { value: { type: "integer" } }, required: ["value"] },
      template: {
        type: "object",
        properties: {
          annotations: { type: "object", additionalProperties: { type: "string" } },
          image: { type: "string" },
        },
      },
    },
  }));
  await env.createRelease("shop");
  env.start(driftRole);
  await env.rollOut("shop", custom("App", { limit: null, template: { annotations: {}, image: "x" } }));
  await env.untilCondition("shop", "InSync", "True/InSync");
});

Deno.test("drift: a defaulted list key and a port with two protocols are not drift", async () => {
  await using env = await createEnvironment();
  await env.createRelease("shop");
  env.start(driftRole);
  const web = deployment("web", "web:1");
  Object.assign(web.spec.template.spec.containers[0]!, {
    ports: [{ containerPort: 53, name: "t" }, { containerPort: 53, protocol: "UDP", name: "u" }],
  });
  await env.rollOut("shop", web);
  await env.untilCondition("shop", "InSync", "True/InSync");
});

Deno.test("drift: a rejected dry run reports CheckFailed with the server's message and is retried", async () => {
  await using env = await createEnvironment();
  await env.createRelease("shop");
  let shouldReject = true;
  env.rejectRequest = (r) =>
    shouldReject && r.path.includes("dryRun=All") ? { code: 403, message: "denied by webhook" } : undefined;
  env.start(driftRole);
  const cfg = configMap("cfg", { a: "1" });
  await env.rollOut("shop", cfg);
  await env.untilCondition("shop", "InSync", "True/InSync");
  await env.edit(cfg, { data: { a: "2" } });
  const message = await env.untilCondition("shop", "InSync", "Unknown/CheckFailed");
  assert.match(
    message,
    /1 of 1 object not checked: ConfigMap t1\/cfg: the dry run was rejected \(403.*denied by webhook/,
  );
  assert.equal((await env.entry("shop", "ConfigMap/cfg"))?.drift?.state, "Unknown");
  shouldReject = false;
  await env.advance(20_000);
  env.requests.length = 0;
  await env.advance(15_000);
  assert.equal((await env.condition("shop", "InSync"))?.text, "False/Drifted");
});

Deno.test("drift: the server's error message is omitted for a Secret", async () => {
  await using env = await createEnvironment();
  await env.createRelease("shop");
  env.rejectRequest = (r) =>
    r.path.includes("dryRun=All") ? { code: 422, message: 'Invalid value: "hunter2"' } : undefined;
  env.start(driftRole);
  const secret = { apiVersion: "v1", kind: "Secret", metadata: { name: "s", namespace: NS }, data: { a: "eA==" } };
  await env.rollOut("shop", secret);
  await env.edit(secret, { data: { a: "aHVudGVyMg==" } });
  const message = await env.untilCondition("shop", "InSync", "Unknown/CheckFailed");
  assert.doesNotMatch(message, /hunter2/);
  assert.match(message, /422/);
});

Deno.test("drift: the server's error message is omitted if the Release substitutes variables from a Secret", async () => {
  await using env = await createEnvironment();
  const substitute = { strict: true, variablesFrom: [{ kind: "Secret" as const, name: "s", optional: true }] };
  await env.createRelease("shop", { render: { type: "Auto", substitute } });
  env.rejectRequest = (r) =>
    r.path.includes("dryRun=All") ? { code: 422, message: 'Invalid value: "hunter2"' } : undefined;
  env.start(driftRole);
  const cfg = configMap("cfg", { a: "1" });
  await env.rollOut("shop", cfg);
  await env.edit(cfg, { data: { a: "2" } });
  const message = await env.untilCondition("shop", "InSync", "Unknown/CheckFailed");
  assert.doesNotMatch(message, /hunter2/);
  assert.match(message, /422/);
});

Deno.test("drift: InSync is Unknown during an outage, and only changed objects are rechecked afterward", async () => {
  await using env = await createEnvironment();
  await env.createRelease("shop");
  env.start(driftRole);
  const a = configMap("a", { x: "1" });
  const b = configMap("b", { x: "1" });
  await env.rollOut("shop", a, b);
  await env.untilCondition("shop", "InSync", "True/InSync");
  env.down = true;
  await env.untilCondition("shop", "InSync", "Unknown/ClusterUnreachable");
  assert.equal((await env.entry("shop", "ConfigMap/a"))?.drift?.state, "Unknown");
  await env.edit(b, { data: { x: "2" } });
  env.requests.length = 0;
  env.down = false;
  await env.untilCondition("shop", "InSync", "False/Drifted");
  assert.equal((await env.entry("shop", "ConfigMap/a"))?.drift?.state, "InSync");
  assert.equal((await env.entry("shop", "ConfigMap/b"))?.drift?.state, "Drifted");
  assert.equal(countDryRuns(env.requests), 1);
});

Deno.test("drift: a steady state causes no writes or dry runs, even during a sweep", async () => {
  await using env = await createEnvironment();
  env.start(driftRole);
  for (const name of ["a", "b", "c"]) {
    await env.createRelease(name);
    await env.rollOut(name, configMap(name, { x: "1" }), deployment(name, "x:1"));
  }
  for (const name of ["a", "b", "c"]) await env.untilCondition(name, "InSync", "True/InSync");
  await env.advance(3000);
  const state = () => Promise.all(["a", "b", "c"].map(async (n) => [await env.get(n), await env.inventory(n)]));
  const before = await state();
  env.requests.length = 0;
  // Advance in steps so that expired watches can reconnect. Otherwise the cluster would be considered unreachable.
  await env.advance(1_300_000, 2_000);
  assert.equal(countDryRuns(env.requests), 0);
  assert.deepEqual(await state(), before);
});

Deno.test("drift: after a restart, stored results are trusted at first and rechecked later", async () => {
  await using env = await createEnvironment();
  await env.createRelease("shop");
  env.start(driftRole);
  const a = configMap("a", { x: "1" });
  const b = configMap("b", { x: "1" });
  await env.rollOut("shop", a, b);
  await env.untilCondition("shop", "InSync", "True/InSync");
  await env.advance(2000);
  await env.stop();
  await env.edit(b, { data: { x: "2" } });
  const before = await env.get("shop");
  env.requests.length = 0;
  env.start(driftRole);
  await env.advance(500);
  assert.deepEqual(await env.get("shop"), before, "a restart does not change the status");
  await env.until(
    "the edit made during the downtime is detected",
    async () => (await env.condition("shop", "InSync"))?.text === "False/Drifted",
    1000,
  );
  assert.equal((await env.entry("shop", "ConfigMap/b"))?.drift?.state, "Drifted");
});

Deno.test("drift: discovery is retried for a kind that the cluster did not serve", async () => {
  await using env = await createEnvironment();
  await env.createRelease("shop");
  env.start(driftRole);
  const late = custom("Late", { a: 1 });
  await env.markApplied("shop", await env.startRollout("shop", late));
  await env.untilCondition("shop", "InSync", "False/Drifted");
  await env.addCrd(crd("Late", { type: "object", properties: { a: { type: "integer" } } }));
  await env.apply("shop", late);
  await env.untilCondition("shop", "InSync", "True/InSync");
});

Deno.test("drift: an object whose CRD was just created is not reported as missing", async () => {
  await using env = await createEnvironment();
  await env.createRelease("shop");
  env.start(driftRole);
  const fresh = custom("Fresh", { a: 1 });
  const ref = await env.startRollout("shop", fresh);
  // Let the loop run discovery before the rollout creates the CRD.
  await env.advance(500);
  await env.addCrd(crd("Fresh", { type: "object", properties: { a: { type: "integer" } } }));
  await env.apply("shop", fresh);
  await env.markApplied("shop", ref);
  const seen = new Set<string | undefined>();
  await env.until("the Release is in sync", async () => {
    seen.add((await env.condition("shop", "InSync"))?.text);
    return seen.has("True/InSync");
  }, 50);
  assert(!seen.has("False/Drifted"), [...seen].join());
});

Deno.test("drift: objects of a kind that the cluster does not serve are Missing", async () => {
  await using env = await createEnvironment();
  await env.createRelease("shop");
  env.start(driftRole);
  const ref = await env.startRollout("shop", custom("Nope", {}));
  await env.markApplied("shop", ref);
  await env.untilCondition("shop", "InSync", "False/Drifted");
  assert.equal((await env.entry("shop", "Nope/x"))?.drift?.state, "Missing");
});

Deno.test("drift: deleting the objects of a retired Release is not drift", async () => {
  await using env = await createEnvironment();
  await env.createRelease("shop");
  env.start(driftRole);
  const a = configMap("a", { a: "1" });
  const b = configMap("b", { a: "1" });
  await env.rollOut("shop", a, b);
  await env.untilCondition("shop", "InSync", "True/InSync");
  await env.client.patch(RELEASES, { namespace: NS, name: "shop" }, {
    type: "merge",
    body: { spec: { desiredState: "Retired" } },
  });
  // Delete only one object, as if a finalizer blocked the other.
  await env.target.delete(getResource(a), a.metadata);
  await env.advance(5000);
  const condition = await env.condition("shop", "InSync");
  assert.deepEqual(condition, {
    text: "Unknown/NotChecked",
    message: "There is nothing to check: the Release is retired",
  });
});

Deno.test("drift: a check that must be retried is not forgotten when a concurrent check finishes later", async () => {
  await using env = await createEnvironment();
  await env.createRelease("shop");
  const cfg = configMap("cfg", { a: "1" });
  const ref = await env.startRollout("shop", custom("Late", { a: 1 }), cfg);
  await env.apply("shop", cfg);
  await env.markApplied("shop", ref);
  await env.edit(cfg, { data: { a: "2" } });
  env.start(driftRole);
  await env.until("the ConfigMap is checked", async () => !!(await env.entry("shop", "ConfigMap/cfg"))?.drift, 50);
  for (let second = 0; second < 30; second++) await env.advance(1_000);
  assert.match((await env.condition("shop", "InSync"))!.message, /^2 of 2 objects differ/);
});

Deno.test("drift: a result from a time without a watch is withdrawn when access is later revoked", async () => {
  await using env = await createEnvironment();
  await env.createRelease("shop");
  const isWatch = (path: string) => /\/configmaps\?/.test(path);
  env.rejectRequest = ({ path }) => isWatch(path) ? { code: 500, message: "the watch is unavailable" } : undefined;
  env.start(driftRole);
  await env.rollOut("shop", configMap("cfg", { a: "1" }));
  await env.untilCondition("shop", "InSync", "True/InSync");
  env.rejectRequest = undefined;
  await env.advance(60_000, 1000);
  env.rejectRequest = ({ path }) => path.includes("/configmaps") ? { code: 403, message: "revoked" } : undefined;
  env.endWatches();
  await env.until(
    "InSync is withdrawn",
    async () => (await env.condition("shop", "InSync"))!.message.includes("revoked"),
  );
  assert.match((await env.condition("shop", "InSync"))!.text, /^Unknown/);
});
