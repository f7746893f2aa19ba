/** Elects one leader for each role of a Lease, with the timing of client-go. @module */
import { type Logger, sleep, startExpiryTimer } from "../../base/runtime/mod.ts";
import { type Choose, type Claims, LeaseLock, type LeaseLockOptions } from "./lease_lock.ts";
import { runInTerm, type Term } from "./term.ts";

interface LeaderElectionOptions extends LeaseLockOptions {
  logger: Logger;
  /** The roles that this candidate competes for. @default one role with the name of the Lease */
  roles?: readonly string[];
  /** Returns what to hold, given the roles that others hold. Roles that they hold are ignored. @default all `roles` */
  choose?: Choose;
  /** Called with what this candidate holds after each renewal, once `lead` has been called for those roles. */
  onRenewed?(held: Claims): void;
  /** Aborting this signal withdraws the candidate from the election. */
  signal: AbortSignal;
  /** Runs in a {@link Term} while this candidate holds the role. The signal aborts on loss of leadership and at shutdown. */
  lead(signal: AbortSignal, role: string): Promise<void>;
  /** Called after each attempt to acquire or renew, with its error if it failed. */
  onAttempt?(error?: unknown): void;
  /** Returns a number in [0, 1) for retry jitter. @default Math.random */
  random?: () => number;
}

/** Another candidate took the role, or the Lease was not renewed before the deadline. */
export class LeadershipLostError extends Error {
  override readonly name = "LeadershipLostError";
}

/** Time that candidates wait after the last observed renewal before taking a role. */
const LEASE_DURATION_MS = 15_000;
/** Time after which a leader that cannot renew steps down. Must be less than the lease duration. */
const RENEW_DEADLINE_MS = 10_000;
/** Interval between attempts to acquire or renew the Lease. */
const RETRY_PERIOD_MS = 2_000;
const RELEASE_TIMEOUT_MS = 2_000;

/**
 * Takes part in the election until the signal aborts, and runs `lead` for each role that this candidate holds. A lost
 * role starts again only after its `lead` has returned. At shutdown the roles are renewed until every `lead` has
 * returned, and then released, so that the next leader does not have to wait for them to expire.
 */
export async function runLeaderElection(options: LeaderElectionOptions): Promise<void> {
  const { clock, signal, identity, roles = [options.name], random = Math.random } = options;
  if (signal.aborted) return;
  const lease = `${options.namespace}/${options.name}`;
  const logger = options.logger.with({ lease, identity });
  const lock = new LeaseLock(options, LEASE_DURATION_MS);
  const finished = new AbortController();
  const terms = new Map<string, { abort: AbortController; end: AbortController; done: Promise<void> }>();
  // The end of the terms as a timestamp, which the API server compares with the Lease.
  let deadline = -Infinity;
  let getRenewalAge = (): number => Infinity;
  const isExpired = (): boolean => getRenewalAge() >= RENEW_DEADLINE_MS;

  const startTerm = (role: string): void => {
    logger.info("Acquired leadership", { role });
    const abort = new AbortController();
    const end = new AbortController();
    const term: Term = {
      ended: end.signal,
      getToken: () => ({ lease, role, identity, deadline }),
      endIfExpired: () => void (isExpired() && expire()),
    };
    const done = runInTerm(term, () => options.lead(abort.signal, role)).catch((error) => {
      if (!abort.signal.aborted) logger.error("Leader task failed", error, { role });
    }).finally(() => {
      end.abort(new LeadershipLostError("The role has stopped"));
      terms.delete(role);
    });
    terms.set(role, { abort, end, done });
  };
  const endTermsExcept = (held: readonly string[], cause: string): void => {
    for (const [role, { abort, end }] of terms) {
      if (held.includes(role) || end.signal.aborted) continue;
      const error = new LeadershipLostError(cause);
      end.abort(error);
      abort.abort(error);
      logger.error("Lost leadership", error, { role });
    }
  };
  const expire = (): void => endTermsExcept([], "The leader Lease was not renewed before the deadline");
  signal.addEventListener("abort", () => {
    for (const { abort } of terms.values()) abort.abort(signal.reason);
    Promise.all([...terms.values()].map(({ done }) => done)).then(() => finished.abort());
  }, { once: true });

  let held: readonly string[] = [];
  let standby = "";
  let cancelDeadline = () => {};
  const choose: Choose = (others) => {
    const chosen = options.choose?.(others) ?? new Map(roles.map((role) => [role, undefined]));
    return signal.aborted ? new Map([...chosen].filter(([role]) => held.includes(role))) : chosen;
  };
  while (!finished.signal.aborted) {
    // Other candidates may see the renewal before its response arrives, so the deadline counts from the request.
    const nextDeadline = clock.now() + RENEW_DEADLINE_MS;
    const getAge = startExpiryTimer(clock);
    try {
      const claims = await lock.hold(choose, RENEW_DEADLINE_MS, finished.signal);
      held = [...claims.keys()];
      deadline = nextDeadline;
      getRenewalAge = getAge;
      cancelDeadline();
      cancelDeadline = clock.after(Math.max(0, RENEW_DEADLINE_MS - getAge()), expire);
      endTermsExcept(held, "The leader Lease is held by another process");
      for (const role of held) if (!terms.has(role) && !signal.aborted && !isExpired()) startTerm(role);
      if (!isExpired()) options.onRenewed?.(claims);
      const others = roles.filter((role) => !held.includes(role)).join();
      if (others && others !== standby) {
        logger.info("Standing by for roles that another process holds", { roles: others });
      }
      standby = others;
      options.onAttempt?.();
    } catch (error) {
      if (!signal.aborted) options.onAttempt?.(error);
    }
    // The period includes the attempt, because a slow one has already used up part of the deadline.
    const delay = Math.min(Math.max(0, RETRY_PERIOD_MS * (1 + 0.2 * random()) - getAge()), lock.msUntilExpiry());
    await sleep(clock, delay, finished.signal).catch(() => {});
  }
  cancelDeadline();
  // Roles that could not be released expire on their own.
  if (lock.hasWritten) await lock.hold(() => new Map(), RELEASE_TIMEOUT_MS).catch(() => {});
}
