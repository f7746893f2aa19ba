/**
 * Saves idle ReleaseSets from polling. One periodic sweep checks them all, and enqueues a set only if a reconcile could
 * have a different result than the last one.
 * @module
 */
import type { ReleaseSet } from "../../../shared/api/mod.ts";
import type { Clock } from "../../../shared/base/runtime/mod.ts";
import { keyOf } from "../../../shared/kube/client/mod.ts";
import type { Action, Enqueue } from "../../../shared/kube/controller/mod.ts";
import type { SetDeps } from "../deps.ts";
import { type Read, ReadRecorder } from "./read_recorder.ts";

/**
 * How often the sweep checks idle ReleaseSets for changed inputs. It is also the longest interval at which any other
 * set polls.
 *
 * A set's status may lag at most 10 s behind its Releases. A Release also delays its own status updates, so the two
 * delays together must stay below 10 s.
 */
export const IDLE_MS = 7_000;

/** The result of a reconcile. */
export type Outcome = Action & {
  /**
   * Until this time, the set needs no reconcile unless an input changes. It is in ms since the epoch, and unset if the
   * set must poll.
   */
  idleUntil?: number;
};

interface IdleSet {
  reads: readonly Read[];
  since: number;
  until: number;
}

export class IdleSets {
  readonly #recorder = new ReadRecorder();
  readonly #sets = new Map<string, IdleSet>();

  constructor(private readonly clock: Clock) {}

  /**
   * Wraps the reconciler's dependencies so that its reads from caches are recorded. The reconciler must use the result.
   * A new member of `SetDeps` is a compile error until it is listed here.
   */
  track(deps: SetDeps): SetDeps {
    const recorder = this.#recorder;
    const { heartbeats, checks, dataWatches, previewRenderer } = deps;
    const getVersion = dataWatches && recorder.trackFunction("dataWatches", dataWatches.getVersion);
    const tracked: { [K in keyof Required<SetDeps>]: SetDeps[K] } = {
      sets: recorder.track("sets", deps.sets),
      releases: recorder.track("releases", deps.releases),
      inventories: recorder.track("inventories", deps.inventories),
      clusters: recorder.track("clusters", deps.clusters),
      repositories: recorder.track("repositories", deps.repositories),
      registries: {
        HelmRegistry: recorder.track("helmRegistries", deps.registries.HelmRegistry),
        OCIRegistry: recorder.track("ociRegistries", deps.registries.OCIRegistry),
      },
      grants: recorder.track("grants", deps.grants),
      listGrants: recorder.trackFunction("listGrants", deps.listGrants),
      heartbeats: heartbeats && recorder.track("heartbeats", heartbeats, {
        confirmHealth(gate, releases) {
          if (releases.length > 0) recorder.discard();
          return heartbeats.confirmHealth(gate, releases);
        },
      }),
      checks: {
        forget: (key) => checks.forget(key),
        reader(set, find) {
          const read = checks.reader(set, find);
          // A set that reads the result of a promotion check, such as a Prometheus query, must keep polling, because
          // the check is stopped when nothing reads its result.
          return (request) => (recorder.discard(), read(request));
        },
      },
      dataWatches: dataWatches && {
        follow: dataWatches.follow,
        getVersion(namespace, id) {
          const version = getVersion!(namespace, id);
          if (version === "unknown") recorder.discard();
          return version;
        },
      },
      // The preview renderer needs no tracking, because it enqueues the set whenever it has a new result.
      previewRenderer,
      // These need no tracking. They matter only in a reconcile that sends an API request. `ReadRecorder` notices the
      // request, and the set then keeps polling.
      client: deps.client,
      writeCache: deps.writeCache,
      events: deps.events,
      // These need no tracking, because `findIdleDeadline` covers both. It schedules the reconciles that depend on the
      // time. It also makes a set keep polling while an artifact is unreadable.
      clock: deps.clock,
      artifacts: deps.artifacts,
    };
    return { ...deps, ...tracked } as SetDeps;
  }

  /**
   * Runs a reconcile. If the set is then idle, this drops the requeue, and the periodic sweep checks the set instead.
   */
  async run(key: string, reconcile: () => Promise<Outcome>): Promise<Action> {
    this.#sets.delete(key);
    const since = this.clock.now();
    const { result: { idleUntil: until = 0, ...action }, reads } = await this.#recorder.record(reconcile);
    if (!reads || until - this.clock.now() <= IDLE_MS) return action;
    this.#sets.set(key, { reads, since, until });
    return { await: "change" };
  }

  /** Returns the sets that may need a reconcile. A set is omitted only if it is idle and its inputs are unchanged. */
  selectAffected(sets: readonly ReleaseSet[]): ReleaseSet[] {
    const isCurrent = this.#recorder.startCheck();
    return sets.filter((set) => !this.#sets.get(keyOf(set))?.reads.every(isCurrent));
  }

  /** Starts the sweeps, and returns a function that stops them. */
  start(enqueue: Enqueue): () => void {
    const sweep = (): void => {
      stop = this.clock.after(IDLE_MS, sweep);
      const now = this.clock.now();
      const isCurrent = this.#recorder.startCheck();
      for (const [key, { reads, since, until }] of this.#sets) {
        if (now < since || !reads.every(isCurrent)) enqueue.add(key);
        else if (until - now <= IDLE_MS) enqueue.addAfter(key, until - now);
      }
    };
    let stop = this.clock.after(IDLE_MS, sweep);
    return () => stop();
  }
}
