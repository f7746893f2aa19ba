/** Gives rollouts priority on the event loop, which they share with plans. @module */
import { activeRender, SYNC_REQUESTED_AT } from "../../../shared/api/mod.ts";
import { Semaphore, sleep } from "../../../shared/base/runtime/mod.ts";
import type { KubeObject } from "../../../shared/kube/client/mod.ts";
import type { Uses } from "../../../shared/release/context.ts";

/** How long, in ms, plans keep yielding to rollouts after they last saw rollout activity. */
const BUSY_MS = 500;
/** How long plans stop when rollouts become busy. They then continue slowly, because a large fleet is always busy. */
const MAX_STOP_MS = 3_000;
/** The time between two steps of a plan that continues slowly. */
const PAUSE_MS = 25;

export class Pacer {
  readonly #turn = new Semaphore(1);
  /** One job runs while the next is prepared. A longer queue would keep the engine busy after a rollout has started. */
  readonly #engineJobs = new Semaphore(2, { hasSpare: true });
  readonly #removers: (() => void)[];
  #busySince = -Infinity;
  #busyUntil = -Infinity;

  constructor(private readonly deps: Uses<"clock" | "releases" | "repositories">) {
    const onChangeOf = <T extends KubeObject>(select: (object: T) => unknown[]) => {
      const describe = (object: T): string =>
        [object.metadata.generation, object.metadata.annotations?.[SYNC_REQUESTED_AT], ...select(object)].join();
      return (old: T, current: T): void => {
        if (describe(old) === describe(current)) return;
        const now = deps.clock.monotonic();
        if (now >= this.#busyUntil) this.#busySince = now;
        this.#busyUntil = now + BUSY_MS;
      };
    };
    this.#removers = [
      // A webhook announces a commit with an annotation.
      deps.repositories.addHandler({
        onUpdate: onChangeOf((
          { metadata, status },
        ) => [status?.artifact?.digest, ...Object.values(metadata.annotations ?? {})]),
      }),
      deps.releases.addHandler({
        onUpdate: onChangeOf(({ status }) => [status?.renderRef, activeRender(status)?.renderRef]),
      }),
    ];
  }

  /** Resolves when a plan may start its next step, such as a render. */
  async awaitTurn(signal: AbortSignal, namespace?: string): Promise<void> {
    await this.#turn.run(() => this.#pause(PAUSE_MS, signal), signal, namespace);
  }

  /** Runs an engine, which competes with those of rollouts for the processor. */
  async runEngine<T>(run: () => Promise<T>, signal: AbortSignal, namespace?: string): Promise<T> {
    const release = await this.#engineJobs.acquire(signal, namespace);
    try {
      if (this.deps.clock.monotonic() < this.#busyUntil) await this.#pause(4 * PAUSE_MS, signal);
      return await run();
    } finally {
      release();
    }
  }

  async #pause(ms: number, signal: AbortSignal): Promise<void> {
    const { clock } = this.deps;
    // Even the shortest timer lets pending requests and responses go first.
    do await sleep(clock, clock.monotonic() < this.#busyUntil ? ms : 0, signal); while (
      clock.monotonic() < Math.min(this.#busyUntil, this.#busySince + MAX_STOP_MS)
    );
  }

  close(): void {
    for (const remove of this.#removers) remove();
  }
}
