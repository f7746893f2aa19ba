import assert from "node:assert/strict";
import { whenAborted } from "../kube/controller/mod.ts";
import { captureLogger, createTinyServer } from "../../tests/support/base/mod.ts";
import { createMetrics } from "../base/runtime/mod.ts";
import { FakeClock } from "../../tests/support/base/fake_clock.ts";
import { Readiness } from "./readiness.ts";
import type { Role, RoleContext } from "./role.ts";
import { runRoles, type RunRolesOptions } from "./run_roles.ts";

function start(roles: Role[], options: RunRolesOptions = {}, server = createTinyServer(), identity = "me") {
  const clock = new FakeClock();
  const logger = captureLogger();
  const metrics = createMetrics({ process: false });
  const abort = new AbortController();
  // The roles in these tests use only this part of the context.
  const context = {
    client: server.client,
    clock,
    logger,
    metrics,
    signal: abort.signal,
    options: { identity },
  } as unknown as RoleContext;
  const done = runRoles(roles, context, { backoff: { minMs: 1000, random: () => 0 }, ...options });
  return {
    clock,
    logger,
    metrics,
    server,
    async stop() {
      abort.abort();
      for (let i = 0; i < 5; i++) await clock.advance(1000);
      await done;
      assert.equal(clock.pending, 0, "timers were leaked");
    },
  };
}

function role(name: string, group: Role["group"], run: Role["run"]): Role {
  return { name, group, run };
}

Deno.test("runRoles() restarts a crashed role with backoff without affecting other roles", async () => {
  let crashes = 0;
  let others = 0;
  const abortedRuns: boolean[] = [];
  const runner = start([
    role("drift", "observer", (ctx) => {
      crashes++;
      ctx.signal.addEventListener("abort", () => abortedRuns.push(true));
      return Promise.reject(new Error("boom"));
    }),
    role("health", "observer", (ctx) => {
      others++;
      return whenAborted(ctx.signal);
    }),
  ]);
  await runner.clock.advance(0);
  assert.equal(crashes, 1);
  await runner.clock.advance(999);
  assert.equal(crashes, 1);
  await runner.clock.advance(1);
  assert.equal(crashes, 2);
  await runner.clock.advance(2000);
  assert.equal(crashes, 3);
  assert.equal(others, 1);
  assert.equal(abortedRuns.length, 3, "a crashed run's signal was not aborted");
  assert.match(await runner.metrics.text(), /convoy_role_crashes_total\{role="drift"\} 3/);
  assert.match(await runner.metrics.text(), /convoy_role_running\{role="health"\} 1/);
  assert.deepEqual(runner.logger.lines[0]?.fields, { role: "drift", restartMs: 1000 });
  await runner.stop();
});

Deno.test("runRoles() restarts a role that returns before it is stopped", async () => {
  let runs = 0;
  const runner = start([role("x", "observer", () => {
    runs++;
    return Promise.resolve();
  })]);
  await runner.clock.advance(1000);
  assert.equal(runs, 2);
  await runner.stop();
});

Deno.test("runRoles() resets the backoff after a role has run stably", async () => {
  let runs = 0;
  const runner = start([role("x", "observer", async (ctx) => {
    runs++;
    if (runs === 4) await new Promise<void>((resolve) => ctx.clock.after(120_000, resolve));
    throw new Error("boom");
  })]);
  await runner.clock.advance(7000);
  assert.equal(runs, 4);
  await runner.clock.advance(120_000);
  await runner.clock.advance(1000);
  assert.equal(runs, 5);
  await runner.stop();
});

Deno.test("runRoles() uses one Lease per group for leader election", async () => {
  const running = new Set<string>();
  const createRole = (name: string, group: Role["group"]) =>
    role(name, group, async (ctx) => {
      running.add(name);
      await whenAborted(ctx.signal);
      running.delete(name);
    });
  const roles = [
    createRole("release", "controller-manager"),
    createRole("cluster", "controller-manager"),
    createRole("drift", "observer"),
  ];
  const runner = start(roles, { leaderElect: { namespace: "convoy" } });
  await runner.clock.advance(0);
  assert.deepEqual([...running].sort(), ["cluster", "drift", "release"]);
  assert.deepEqual([...runner.server.objects.keys()].sort(), [
    "leases/convoy/convoy-controller-manager",
    "leases/convoy/convoy-observer",
  ]);
  // Another process takes one Lease. Only the roles of that group stop.
  const lease = runner.server.objects.get("leases/convoy/convoy-controller-manager") as unknown as {
    spec: { holderIdentity: string };
    metadata: { resourceVersion: string };
  };
  lease.spec.holderIdentity = "other";
  lease.metadata.resourceVersion = "999";
  await runner.clock.advance(3000);
  assert.deepEqual([...running], ["drift"]);
  await runner.stop();
  assert.equal(running.size, 0);
});

Deno.test("a crash loop makes the process unready until the role runs stably, with one log line a minute", async () => {
  const logger = captureLogger();
  const readiness = new Readiness(new FakeClock(), logger);
  let runs = 0;
  const run: Role["run"] = (ctx) => ++runs <= 3 ? Promise.reject(new Error("boom")) : whenAborted(ctx.signal);
  const runner = start([role("drift", "observer", run)], { readiness });
  await runner.clock.advance(8_000);
  assert.equal(runs, 4);
  assert.match(readiness.problems().join(), /role drift: it crashed/);
  assert.equal(logger.lines.length, 1);
  await runner.clock.advance(15_000);
  assert.deepEqual(readiness.problems(), []);
  await runner.stop();
});
