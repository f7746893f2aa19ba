import assert from "node:assert/strict";
import { RELEASES } from "../../shared/api/mod.ts";
import { hooksWriter, managedEntries } from "../../shared/status/inventory/mod.ts";
import { hookRunAnnotations } from "../../shared/render/pipeline/mod.ts";
import { createMetrics } from "../../shared/base/runtime/mod.ts";
import { createWriterDeps } from "../../shared/status/release/mod.ts";
import { configMap, createEnvironment, getResource, NS } from "../../tests/support/observer/environment.ts";
import { healthRole } from "./mod.ts";

const run = "2026-01-01T00:00:00Z";
const phase = "PreApply" as const;
const job = (name: string) => ({
  apiVersion: "batch/v1",
  kind: "Job",
  metadata: { name, namespace: NS, annotations: hookRunAnnotations({ phase, run }) },
  spec: { template: { spec: { restartPolicy: "Never", containers: [{ name: "c", image: "x" }] } } },
});
const done = {
  startTime: "2026-01-01T00:00:00Z",
  completionTime: "2026-01-01T00:00:00Z",
  succeeded: 1,
  conditions: [
    { type: "SuccessCriteriaMet", status: "True" },
    { type: "Complete", status: "True", lastTransitionTime: "2026-01-01T00:00:00Z" },
  ],
};

Deno.test("a finished hook keeps finishedAt while other hooks run and after its Job is deleted", async () => {
  await using env = await createEnvironment();
  await env.createRelease("shop");
  env.start(healthRole);
  const renderRef = await env.rollOut("shop", configMap("cfg", {}));
  await env.untilCondition("shop", "Healthy", "True/Healthy");
  const writer = createWriterDeps({ client: env.client, metrics: createMetrics({ process: false }) });
  const record = (name: string) => ({ name, phase, group: "batch", kind: "Job", namespace: NS, renderRef, run });
  const started = (name: string) => ({ ...record(name), startedAt: run });
  const hook = async (name: string) =>
    (await env.inventory("shop")).hooks?.find((h) => h.name === name) ??
      { name, state: undefined, finishedAt: undefined };

  await env.apply("shop", job("one"));
  await hooksWriter.run({ writer, inventory: await env.inventory("shop"), hooks: [started("one"), record("two")] });
  await env.until("the first hook is running", async () => (await hook("one")).state === "Running");
  await env.setObjectStatus(job("one"), done);
  await env.until("the first hook has finished", async () => (await hook("one")).finishedAt === "2026-01-01T00:00:00Z");
  assert.equal((await hook("one")).state, "Succeeded");

  // The next reconcile assesses only the second hook, but must also send the first hook's result.
  await env.apply("shop", job("two"));
  await hooksWriter.run({ writer, inventory: await env.inventory("shop"), hooks: [started("one"), started("two")] });
  await env.target.delete(getResource(job("one")), { namespace: NS, name: "one" });
  await env.until("the second hook is running", async () => (await hook("two")).state === "Running");
  await env.setObjectStatus(job("two"), {
    ...done,
    conditions: [{ type: "FailureTarget", status: "True" }, {
      type: "Failed",
      status: "True",
      reason: "BackoffLimitExceeded",
    }],
    succeeded: 0,
  });
  await env.until("the second hook has failed", async () => (await hook("two")).state === "Failed");
  assert.deepEqual([(await hook("one")).state, (await hook("one")).finishedAt], ["Succeeded", "2026-01-01T00:00:00Z"]);
  assert.equal(managedEntries(await env.inventory("shop")).length, 1, "the membership is not touched");
  assert.equal((await env.condition("shop", "Healthy"))?.text, "True/Healthy", "hooks do not affect Healthy");
});

Deno.test("hooks of a terminating Release are assessed, even if their Job is deleted as soon as it finishes", async () => {
  await using env = await createEnvironment();
  await env.createRelease("shop");
  env.start(healthRole);
  const renderRef = await env.rollOut("shop", configMap("cfg", {}));
  await env.untilCondition("shop", "Healthy", "True/Healthy");
  const release = await env.get("shop");
  await env.client.update(RELEASES, { ...release, metadata: { ...release.metadata, finalizers: ["test/hold"] } });
  await env.client.delete(RELEASES, release.metadata);
  const writer = createWriterDeps({ client: env.client, metrics: createMetrics({ process: false }) });
  await env.apply("shop", job("backup"));
  const record = { name: "backup", phase, group: "batch", kind: "Job", namespace: NS, renderRef, run, startedAt: run };
  await hooksWriter.run({ writer, inventory: await env.inventory("shop"), hooks: [record] });
  const hook = async () => (await env.inventory("shop")).hooks?.[0];
  await env.until("the hook is running", async () => (await hook())?.state === "Running");
  // The Job finishes and is deleted before the next reconcile.
  await env.setObjectStatus(job("backup"), done);
  await env.target.delete(getResource(job("backup")), { namespace: NS, name: "backup" });
  await env.until("the hook has finished", async () => (await hook())?.finishedAt !== undefined);
  assert.equal((await hook())!.state, "Succeeded");
  assert.equal((await env.condition("shop", "Healthy"))?.text, "True/Healthy", "only hooks are assessed");
});

Deno.test("a hook that has finished during an outage is recorded before its end, although its watch lags", async () => {
  await using env = await createEnvironment();
  await env.createRelease("shop");
  env.start(healthRole);
  const renderRef = await env.rollOut("shop", configMap("cfg", {}));
  const writer = createWriterDeps({ client: env.client, metrics: createMetrics({ process: false }) });
  await env.apply("shop", job("one"));
  const record = { name: "one", phase, group: "batch", kind: "Job", namespace: NS, renderRef, run, startedAt: run };
  await hooksWriter.run({ writer, inventory: await env.inventory("shop"), hooks: [record] });
  const readState = async () => (await env.inventory("shop")).hooks?.[0]?.state;
  await env.until("the hook is running", async () => await readState() === "Running");
  env.down = true;
  await env.untilCondition("shop", "Healthy", "Unknown/ClusterUnreachable");
  await env.setObjectStatus(job("one"), done);
  env.freezeWatches();
  env.down = false;
  await env.untilCondition("shop", "Healthy", "True/Healthy");
  assert.equal(await readState(), "Succeeded");
});
