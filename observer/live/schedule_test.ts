import assert from "node:assert/strict";
import { FakeClock } from "../../tests/support/base/fake_clock.ts";
import {
  availableStatus,
  configMap,
  createEnvironment,
  deployment,
  getResource,
} from "../../tests/support/observer/environment.ts";
import { driftRole } from "../drift/mod.ts";
import { healthRole } from "../health/mod.ts";
import { Schedule } from "./schedule.ts";

Deno.test("an apply that never finishes withdraws Healthy at once, and hides a change for at most 5 seconds", async () => {
  await using env = await createEnvironment();
  await env.createRelease("shop");
  env.start(driftRole, healthRole);
  const web = deployment("web", "img:1");
  const cfg = configMap("cfg", { a: "1" });
  const first = await env.rollOut("shop", web, cfg);
  await env.setObjectStatus(web, availableStatus(1));
  await env.untilCondition("shop", "Healthy", "True/Healthy");
  await env.advance(2_000);

  await env.startRollout("shop", web, configMap("cfg", { a: "2" }));
  await env.advance(300);
  assert.equal((await env.condition("shop", "Healthy"))?.text, "Unknown/Progressing");
  await env.setObjectStatus(web, { availableReplicas: 0, readyReplicas: 0 });
  // Further changes do not postpone the reconcile.
  for (let i = 0; i < 5; i++) {
    await env.edit(cfg, { data: { a: `edit ${i}` } });
    await env.advance(1_100);
  }
  const { state, assessedRenderRef } = (await env.entry("shop", "Deployment/web"))!;
  assert.notEqual(state, "Healthy");
  assert.equal(assessedRenderRef, first);
  assert.equal((await env.entry("shop", "ConfigMap/cfg"))?.drift?.state, "Drifted");

  await env.target.delete(getResource(cfg), cfg.metadata);
  await env.advance(1_200);
  assert.equal((await env.entry("shop", "ConfigMap/cfg"))?.state, "Missing");
});

Deno.test("Schedule polls the progress of an apply until there is some or the Release is reconciled again", async () => {
  const clock = new FakeClock();
  let isDue = false;
  let checks = 0;
  let enqueued = 0;
  const schedule = new Schedule({
    clock,
    debounceMs: 100,
    untilWritable: () => 0,
    findAwaited: () => new Set(),
    enqueue: () => enqueued++,
  });
  const poll = () => schedule.run("a", async () => ({ hasProgressed: () => ++checks > 0 && isDue }));
  await poll();
  await clock.advance(60_000);
  assert.ok(enqueued === 0 && checks < 70, `${checks} checks`);
  isDue = true;
  await clock.advance(1_000);
  assert.equal(enqueued, 1);
  await poll();
  schedule.add("a");
  await schedule.run("a", async () => ({}));
  await clock.advance(5_000);
  assert.equal(enqueued, 1);
  await poll();
  schedule.add("a");
  schedule.close();
  assert.equal(clock.pending, 0);
});
