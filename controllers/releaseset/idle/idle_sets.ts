/** Replaces the polls of idle sets with one sweep, which enqueues a set only if a reconcile could have another result. @module */
import type { ReleaseSet } from "../../../shared/api/mod.ts";
import type { Clock } from "../../../shared/base/runtime/mod.ts";
import { keyOf } from "../../../shared/kube/client/mod.ts";
import type { Action, Enqueue } from "../../../shared/kube/controller/mod.ts";
import type { SetDeps } from "../deps.ts";
import { type Read, ReadRecorder } from "./read_recorder.ts";

/** The interval of the sweep and of slow polls. Together with the delay of a Release's own status, it must stay below 10 s. */
export const IDLE_MS = 7_000;

/** The result of a reconcile. */
export type Outcome = Action & {
  /** Until this time, only changed inputs can change the result. In ms since the epoch, and unset if the set must poll. */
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

  /** Returns the dependencies that a reconciler must use. A new one does not compile until it is classified here. */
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
          // A check stops when nothing reads it.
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
      // Each new result enqueues its set.
      previewRenderer,
      // These change a result only after a request, which `ReadRecorder` notices.
      client: deps.client,
      writeCache: deps.writeCache,
      events: deps.events,
      // `findIdleDeadline` covers the time and unreadable artifacts.
      clock: deps.clock,
      artifacts: deps.artifacts,
    };
    return { ...deps, ...tracked } as SetDeps;
  }

  /** Runs a reconcile, and leaves its next poll to the sweep if the set is idle. */
  async run(key: string, reconcile: () => Promise<Outcome>): Promise<Action> {
    this.#sets.delete(key);
    const since = this.clock.now();
    const { result: { idleUntil: until = 0, ...action }, reads } = await this.#recorder.record(reconcile);
    if (!reads || until - this.clock.now() <= IDLE_MS) return action;
    this.#sets.set(key, { reads, since, until });
    return { await: "change" };
  }

  /** Omits the idle sets whose reads are still current. */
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
