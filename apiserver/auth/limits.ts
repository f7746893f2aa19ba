/** Limits concurrent requests in total and per user. Queued requests are served round-robin across users. @module */
import { GROUP } from "../../shared/api/mod.ts";
import { failure } from "../../shared/kube/client/mod.ts";
import { LEASES } from "../../shared/kube/controller/mod.ts";
import { type Clock, type Metrics, systemClock } from "../../shared/base/runtime/mod.ts";
import { parseRequest, type UserInfo } from "../generic/mod.ts";
import { isHealthOrVersion, type RequestLimiter } from "../serving/mod.ts";

export interface LimitOptions {
  /** Maximum number of concurrent requests. @default 400 */
  inFlight?: number;
  /** Maximum number of concurrent requests per user. @default 100 */
  inFlightPerUser?: number;
  /** Maximum number of queued requests per user. Further requests receive 429. @default 200 */
  queuePerUser?: number;
  /** Maximum number of open watches. @default 20_000 */
  watches?: number;
  /** Maximum number of open watches per user. @default 5_000 */
  watchesPerUser?: number;
  /** Maximum number of open container logs. @default 250 */
  logs?: number;
  /** Maximum number of open container logs per user. @default 50 */
  logsPerUser?: number;
  /** Maximum time that a request is queued before it receives 429. @default 10_000 */
  waitMs?: number;
}

const DEFAULTS: Required<LimitOptions> = {
  inFlight: 400,
  inFlightPerUser: 100,
  queuePerUser: 200,
  watches: 20_000,
  watchesPerUser: 5_000,
  logs: 250,
  logsPerUser: 50,
  waitMs: 10_000,
};

/** Admits a queued request. */
type Waiter = () => void;

/** Creates the request limiter. Health checks and `/version` are exempt, as is `system:masters` except for logs. */
export function createRequestLimiter(
  options: LimitOptions,
  metrics: Metrics,
  clock: Clock = systemClock,
): RequestLimiter {
  return new FairLimiter({ ...DEFAULTS, ...options }, metrics, clock);
}

class FairLimiter implements RequestLimiter {
  #running = 0;
  readonly #runningByUser = new Map<string, number>();
  /** Queued requests by user, in round-robin order. A user moves to the end after being served. */
  readonly #queues = new Map<string, Set<Waiter>>();
  #waiting = 0;
  #watches = 0;
  readonly #watchesByUser = new Map<string, number>();
  #logs = 0;
  readonly #logsByUser = new Map<string, number>();
  readonly #rejected;
  readonly #gauge;

  constructor(readonly limits: Required<LimitOptions>, metrics: Metrics, readonly clock: Clock) {
    this.#rejected = metrics.counter(
      "convoy_apiserver_rejected_requests_total",
      "Number of requests rejected with 429 Too Many Requests",
      ["kind", "why"],
    );
    this.#gauge = metrics.gauge("convoy_apiserver_requests_in_flight", "Number of running or queued requests", [
      "state",
    ]);
  }

  async acquire(user: UserInfo, method: string, path: string, signal: AbortSignal): Promise<() => void> {
    const info = parseRequest(method, path);
    if (info?.group === GROUP && info.subresource === "log") return this.#admitLog(user.name);
    if (user.groups.includes("system:masters") || !info || isHealthOrVersion(info.path)) return () => {};
    if (info.verb === "watch") return this.#admitWatch(user.name);
    // A renewal must not wait behind the other requests of the process that holds the Lease.
    const isLease = info.group === LEASES.group && info.resource === LEASES.plural;
    return await this.#admitRequest(isLease ? `${user.name}\nleases` : user.name, signal);
  }

  #admitWatch(user: string): () => void {
    const userWatches = this.#watchesByUser.get(user) ?? 0;
    if (this.#watches >= this.limits.watches) throw this.#reject("watch", "total");
    if (userWatches >= this.limits.watchesPerUser) throw this.#reject("watch", "user");
    this.#watches++;
    this.#watchesByUser.set(user, userWatches + 1);
    return once(() => {
      this.#watches--;
      decrement(this.#watchesByUser, user);
    });
  }

  /** A log can stay open indefinitely, so it takes no slot of other requests and is not queued. */
  #admitLog(user: string): () => void {
    const { logs, logsPerUser } = this.limits;
    const userLogs = this.#logsByUser.get(user) ?? 0;
    const reject = (why: string, cause: string, flag: string) => {
      this.#rejected.inc({ kind: "log", why });
      return failure(429, "TooManyRequests", `Cannot open the log: ${cause}; close one, or raise ${flag}`);
    };
    if (userLogs >= logsPerUser) {
      throw reject("user", `user "${user}" has reached the limit of ${logsPerUser} open logs`, "--max-logs-per-user");
    }
    if (this.#logs >= logs) {
      throw reject("total", `the API server has reached its limit of ${logs} open logs`, "--max-logs");
    }
    this.#logs++;
    this.#logsByUser.set(user, userLogs + 1);
    return once(() => {
      this.#logs--;
      decrement(this.#logsByUser, user);
    });
  }

  #admitRequest(user: string, signal: AbortSignal): Promise<() => void> | (() => void) {
    if (this.#mayRun(user)) return this.#start(user);
    const queue = this.#queues.get(user) ?? new Set<Waiter>();
    if (queue.size >= this.limits.queuePerUser) throw this.#reject("request", "queue");
    return new Promise((resolve, reject) => {
      const done = () => {
        cancel();
        signal.removeEventListener("abort", onAbort);
        if (queue.delete(waiter)) this.#waiting--;
        if (queue.size === 0 && this.#queues.get(user) === queue) this.#queues.delete(user);
        this.#updateGauge();
      };
      const waiter: Waiter = () => {
        done();
        resolve(this.#start(user));
      };
      const onAbort = () => {
        done();
        reject(failure(499, "", "the client disconnected while the request was queued"));
      };
      const cancel = this.clock.after(this.limits.waitMs, () => {
        done();
        reject(this.#reject("request", "wait"));
      });
      signal.addEventListener("abort", onAbort, { once: true });
      queue.add(waiter);
      this.#waiting++;
      this.#queues.set(user, queue);
      this.#updateGauge();
    });
  }

  #mayRun(user: string): boolean {
    return this.#running < this.limits.inFlight && (this.#runningByUser.get(user) ?? 0) < this.limits.inFlightPerUser;
  }

  #start(user: string): () => void {
    this.#running++;
    this.#runningByUser.set(user, (this.#runningByUser.get(user) ?? 0) + 1);
    this.#updateGauge();
    return once(() => {
      this.#running--;
      decrement(this.#runningByUser, user);
      this.#admitNext();
    });
  }

  /** Gives a free slot to the next queued user who is below the per-user limit. */
  #admitNext(): void {
    for (const [user, queue] of this.#queues) {
      if (!this.#mayRun(user)) continue;
      const waiter = queue.values().next().value;
      this.#queues.delete(user);
      if (queue.size > 1) this.#queues.set(user, queue);
      waiter?.();
      break;
    }
    this.#updateGauge();
  }

  #updateGauge(): void {
    this.#gauge.set(this.#running, { state: "running" });
    this.#gauge.set(this.#waiting, { state: "waiting" });
  }

  #reject(kind: string, cause: string) {
    this.#rejected.inc({ kind, why: cause });
    return failure(429, "TooManyRequests", "Too many requests, please try again later.", { retryAfterSeconds: 1 });
  }
}

function once(run: () => void): () => void {
  let done = false;
  return () => {
    if (!done) run();
    done = true;
  };
}

function decrement(counts: Map<string, number>, user: string): void {
  const count = (counts.get(user) ?? 1) - 1;
  if (count > 0) counts.set(user, count);
  else counts.delete(user);
}
