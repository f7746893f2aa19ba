/** Supervises loop roles, with optional leader election per role. @module */
import { runLeaderElection } from "../kube/controller/mod.ts";
import { Backoff, type BackoffOptions, sleep } from "../base/runtime/mod.ts";
import { monitorAccess } from "./access_check.ts";
import type { Readiness } from "./readiness.ts";
import type { Role, RoleContext } from "./role.ts";
import { listShards } from "./shard/assignment.ts";
import type { ShardCaches } from "./shard/caches.ts";
import { ShardCandidate } from "./shard/candidate.ts";

export interface RunRolesOptions {
  /** When set, a role runs only while this process holds it in the Lease `convoy-GROUP`. */
  leaderElect?: { namespace: string; leaseDurationMs?: number; renewDeadlineMs?: number; retryPeriodMs?: number };
  /** With `leaderElect`, runs the shardable roles as one of several shards. They must all be of one group. */
  shard?: ShardCaches | undefined;
  /** Backoff before a crashed role is restarted. @default 1 s to 1 min */
  backoff?: BackoffOptions;
  /** Receives crashes and election errors. With it, a candidate also verifies its API access before it competes. */
  readiness?: Readiness;
}

/** The restart backoff resets after a role has run this long without crashing. */
const STABLE_MS = 60_000;
/** A restarted role is ready after it has run this long for each consecutive crash, up to STABLE_MS. */
const RECOVERY_MS = 5_000;

/**
 * Runs the roles until `ctx.signal` aborts and all of them have stopped. A role that crashes is logged and restarted
 * with backoff, without affecting the others. Never throws.
 */
export async function runRoles(roles: readonly Role[], ctx: RoleContext, options: RunRolesOptions = {}): Promise<void> {
  const { readiness, leaderElect, shard } = options;
  const gauge = ctx.metrics.gauge("convoy_role_running", "Whether the role is running in this process (1 or 0)", [
    "role",
  ]);
  const crashes = ctx.metrics.counter("convoy_role_crashes_total", "Number of times the role has crashed", ["role"]);

  async function supervise(role: Role, signal: AbortSignal, shard?: ShardCaches): Promise<void> {
    const logger = ctx.logger.with({ role: role.name });
    const check = `role ${role.name}`;
    const backoff = new Backoff({ minMs: 1_000, maxMs: 60_000, ...options.backoff });
    while (!signal.aborted) {
      const started = ctx.clock.monotonic();
      // Each run has its own signal, so that a crash also stops the background tasks of that run.
      const run = new AbortController();
      const onAbort = () => run.abort(signal.reason);
      signal.addEventListener("abort", onAbort, { once: true });
      gauge.set(1, { role: role.name });
      const cancelRecovery = backoff.failures === 0
        ? undefined
        : ctx.clock.after(Math.min(STABLE_MS, RECOVERY_MS * backoff.failures), () => readiness?.report(check));
      try {
        await role.run({ ...ctx, ...shard && { shard, informers: shard }, logger, signal: run.signal });
        if (!signal.aborted) throw new Error("The role exited although it was not asked to stop");
      } catch (error) {
        if (signal.aborted) break;
        cancelRecovery?.();
        readiness?.report(check, "it crashed; see the log");
        crashes.inc({ role: role.name });
        if (ctx.clock.monotonic() - started >= STABLE_MS) backoff.reset();
        const restartMs = Math.round(backoff.next());
        logger.error("Role crashed", error, { restartMs });
        gauge.set(0, { role: role.name });
        run.abort(error);
        await sleep(ctx.clock, restartMs, signal).catch(() => {});
      } finally {
        cancelRecovery?.();
        signal.removeEventListener("abort", onAbort);
      }
    }
    gauge.set(0, { role: role.name });
    readiness?.report(check);
  }

  if (!leaderElect) return void await Promise.all(roles.map((role) => supervise(role, ctx.signal)));
  for (const role of roles) gauge.set(0, { role: role.name });
  await Promise.all([...Map.groupBy(roles, (role) => role.group)].map(async ([group, members]) => {
    const lease = { namespace: leaderElect.namespace, name: `convoy-${group}` };
    const leaseCheck = `Lease ${lease.namespace}/${lease.name}`;
    const accessCheck = `API access of ${group}`;
    for (const check of [leaseCheck, accessCheck]) readiness?.expect(check);
    const allowed = Promise.withResolvers<void>();
    const monitoring = readiness && monitorAccess(ctx, group, lease, (error) => {
      readiness.report(accessCheck, error);
      if (!error) allowed.resolve();
    });
    // A process that cannot work must not take roles that another one could run.
    await Promise.race([allowed.promise, monitoring]);
    const sharded = members.filter((role) => shard && role.shardable);
    const elected = members.filter((role) => !sharded.includes(role));
    const exclusive = sharded.filter((role) => role.shardable === true).map((role) => role.name);
    const candidate = shard && new ShardCandidate(shard, exclusive, ctx.logger);
    await runLeaderElection({
      ...ctx,
      ...leaderElect,
      ...lease,
      roles: elected.map((role) => role.name),
      choose(others) {
        const free = elected.filter((role) => role.shardable !== true || listShards(others).size === 0);
        const claims = candidate?.choose(others, free.some(({ name }) => !others.has(name)));
        return new Map([...free.map(({ name }) => [name, undefined] as const), ...claims ?? []]);
      },
      onRenewed: (held) => candidate?.onRenewed(held),
      identity: ctx.options.identity,
      lead(signal, name) {
        const role = elected.find((role) => role.name === name);
        if (role) return supervise(role, signal);
        return candidate!.lead(signal, (term) => Promise.all(sharded.map((r) => supervise(r, term, shard))));
      },
      onAttempt: (error) => readiness?.report(leaseCheck, error),
    });
    await monitoring;
  }));
}
