import assert from "node:assert/strict";
import { API_VERSION, HEALTH_RULES, type ReleaseSpec } from "../../shared/api/mod.ts";
import { crd, createEnvironment, custom, type ObserverEnvironment } from "../../tests/support/observer/environment.ts";
import { healthRole } from "./mod.ts";

const SPEC = { type: "object", properties: { note: { type: "string" } } };
const STATUS = { type: "object", properties: { phase: { type: "string" } } };
const WITH_STATUS = {
  spec: {
    versions: [{
      ...crd("App", SPEC).spec.versions[0],
      subresources: { status: {} },
      schema: { openAPIV3Schema: { type: "object", properties: { spec: SPEC, status: STATUS } } },
    }],
  },
};

async function deploy(env: ObserverEnvironment, kind: string, spec: object = {}): Promise<void> {
  await env.addCrd(crd(kind, SPEC));
  await env.createRelease(kind.toLowerCase(), spec as ReleaseSpec);
  await env.rollOut(kind.toLowerCase(), custom(kind, { note: "hunter2" }));
}

async function applyRule(env: ObserverEnvironment, spec: object): Promise<void> {
  const rule = {
    apiVersion: API_VERSION,
    kind: "HealthRule",
    metadata: { name: "r" },
    spec: { group: "demo.example", ...spec },
  };
  await env.client.apply(HEALTH_RULES, rule, { fieldManager: "test" });
}

Deno.test("health: a HealthRule applies from the first assessment, and a change reassesses only its kinds", async () => {
  await using env = await createEnvironment();
  for (const kind of ["App", "Queue", "Other"]) await deploy(env, kind);
  await applyRule(env, { kind: "App", degraded: "true", message: "object.spec.note" });
  env.start(healthRole);
  const first = await env.until("the first result", () => env.condition("app", "Healthy"));
  assert.match(first.message, /hunter2 \(rule: HealthRule r\)/);
  // Once the cached CRD lookups have expired, a request shows each reassessment.
  await env.advance(40_000, 2000);
  env.requests.length = 0;
  await applyRule(env, { kind: "Queue", degraded: "true" });
  await env.untilCondition("app", "Healthy", "True/Healthy");
  await env.untilCondition("queue", "Healthy", "False/Degraded");
  await env.client.delete(HEALTH_RULES, { name: "r" });
  await env.untilCondition("queue", "Healthy", "True/Healthy");
  assert.deepEqual(env.nonWatchRequests.flatMap((r) => r.match(/\w+(?=\.demo\.example$)/) ?? []), ["apps", "queues"]);
});

Deno.test("health: a message cannot quote manifest values of a Release that renders Secret data", async () => {
  await using env = await createEnvironment();
  await deploy(env, "App", { render: { substitute: { variablesFrom: [{ kind: "Secret", name: "s" }] } } });
  await applyRule(env, { kind: "App", degraded: "true", message: "object.metadata.name + ' has ' + object.spec.note" });
  env.start(healthRole);
  assert.match(await env.untilCondition("app", "Healthy", "False/Degraded"), /x has \[redacted\]/);
});

Deno.test("health: a message cannot quote manifest values of a chart that looked up a Secret", async () => {
  await using env = await createEnvironment();
  env.lookedUpSecrets = ["hunter2"];
  await deploy(env, "App");
  await applyRule(env, { kind: "App", degraded: "true", message: "'has ' + object.spec.note" });
  env.start(healthRole);
  assert.match(await env.untilCondition("app", "Healthy", "False/Degraded"), /has \[redacted\]/);
  assert.doesNotMatch(JSON.stringify(await env.inventory("app")), /hunter2/);
});

Deno.test("health: status writes that increment the generation cause no inventory write", async () => {
  await using env = await createEnvironment();
  const definition = crd("App", SPEC);
  const app = custom("App", {});
  Object.assign(definition.spec.versions[0]!.schema.openAPIV3Schema.properties, {
    status: { type: "object", "x-kubernetes-preserve-unknown-fields": true },
  });
  await env.addCrd(definition);
  await env.createRelease("app");
  await env.rollOut("app", app);
  await env.edit(app, { status: { phase: "Ready", heartbeat: 1 } });
  env.start(healthRole);
  await env.untilCondition("app", "Healthy", "True/Healthy");
  const before = await env.inventory("app");
  await env.edit(app, { status: { heartbeat: 2 } });
  await env.advance(20_000, 1000);
  assert.deepEqual(await env.inventory("app"), before);
});

for (const source of ["the CRD", "discovery"]) {
  Deno.test(`health: follows ${source} when a kind gains and loses its status`, async () => {
    await using env = await createEnvironment();
    env.rejectRequest = ({ path }) =>
      source === "discovery" && path.includes("customresourcedefinitions") ? { code: 403, message: "no" } : undefined;
    await deploy(env, "App");
    env.start(healthRole);
    await env.untilCondition("app", "Healthy", "True/Healthy");
    await env.edit(crd("App", SPEC), WITH_STATUS);
    const ref = await env.rollOut("app", custom("App", { note: "2" }));
    await env.until("the assessment", async () => (await env.entry("app", "App/x"))?.assessedRenderRef === ref);
    assert.equal((await env.entry("app", "App/x"))?.state, "Progressing");
    await env.edit(crd("App", SPEC), crd("App", SPEC));
    await env.until("Healthy", async () => (await env.entry("app", "App/x"))?.state === "Healthy", 1000);
  });
}

Deno.test("health: an object without a status is not Healthy while its CRD cannot be read", async () => {
  await using env = await createEnvironment();
  env.rejectRequest = ({ path }) =>
    path.includes("customresourcedefinitions") ? { code: 500, message: "no" } : undefined;
  await deploy(env, "App");
  env.start(healthRole);
  assert.match(await env.untilCondition("app", "Healthy", "Unknown/Progressing"), /cannot determine/);
  env.rejectRequest = undefined;
  await env.advance(30_000, 2000);
  await env.untilCondition("app", "Healthy", "True/Healthy");
});

Deno.test("health: without observedGeneration, a spec change waits for a new status or the grace period", async () => {
  await using env = await createEnvironment();
  const definition = crd("App", SPEC);
  const app = custom("App", {});
  Object.assign(definition.spec, WITH_STATUS.spec);
  await env.addCrd(definition);
  await env.createRelease("app");
  await env.rollOut("app", app);
  await env.setObjectStatus(app, { phase: "Ready" });
  const stateAfter = async (ms: number) => {
    await env.advance(ms, 250);
    return (await env.entry("app", "App/x"))?.state;
  };
  const untilAssessed = async (ref: string) => {
    await env.until("the assessment", async () => (await env.entry("app", "App/x"))?.assessedRenderRef === ref);
    return await stateAfter(0);
  };
  env.start(healthRole);
  await env.untilCondition("app", "Healthy", "True/Healthy");

  assert.equal(await untilAssessed(await env.rollOut("app", custom("App", { note: "2" }))), "Progressing");
  await env.setObjectStatus(app, { phase: "Running" });
  assert.equal(await stateAfter(5000), "Healthy", "a new status ends the wait");

  await env.stop();
  const ref = await env.rollOut("app", custom("App", { note: "3" }));
  env.start(healthRole);
  assert.equal(await untilAssessed(ref), "Progressing", "the spec changed while the loop was stopped");
  await env.stop();
  env.start(healthRole);
  assert.equal(await stateAfter(5000), "Progressing", "a restart does not end the wait");
  await env.untilCondition("app", "Healthy", "True/Healthy");
});
