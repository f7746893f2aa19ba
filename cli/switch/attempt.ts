/** Runs steps that succeed or are undone together. @module */
import { forEachLimit } from "../../shared/base/runtime/mod.ts";
import { hasReason } from "../../shared/kube/client/mod.ts";
import type { Progress } from "../../shared/relations/mod.ts";
import type { CommandIo } from "../commands/common/shared.ts";
import type { ApiConnection } from "../common/connect.ts";
import { formatError } from "../common/format_error.ts";
import { startTimeout } from "../common/timeout.ts";
import { MAX_TIMEOUT_MS, poll, rereadRelease } from "../wait/poll.ts";
import { type Step, type StepProgress, toAdvance } from "./adapter.ts";
import type { RecordLease } from "./lease.ts";
import type { Group } from "./plan.ts";
import { recordToolCluster } from "./tool_cluster.ts";

/** The time limit of a write that cleans up. It does not depend on `--timeout`, which may have caused the failure. */
const CLEANUP_MS = 20_000;
/** The time limit of a best-effort request during cleanup. If the request fails, the cleanup continues. */
export const LOOKUP_MS = 5_000;

export interface RunOptions {
  api: ApiConnection;
  io: CommandIo;
  /** The time limit of each step. */
  timeoutMs: number;
  /** Aborted when the user interrupts the command. */
  interruption: AbortSignal;
  /**
   * The flags that another `convoy switch` needs to reach the same objects, with a leading space, such as ` -n shop`.
   */
  flags: string;
}

export class Attempt {
  /** The steps that have started, by group. */
  readonly #started = new Map<Group, Step[]>();

  constructor(readonly groups: Group[], private readonly options: RunOptions, private readonly showsProgress = false) {}

  /** Whether some step may have sent the write that switches a Release between observe-only mode and deploying. */
  get isRequested(): boolean {
    return this.groups.some(({ steps }) => steps.some(({ isRequested }) => isRequested));
  }

  /**
   * Records which cluster runs Argo CD or Flux. If an earlier run of `convoy switch` has stopped an object, this run
   * also writes a new expiry time into the object's annotation `SWITCH_RECORD`. Until that time, Convoy treats the
   * switch as in progress.
   */
  async begin(): Promise<void> {
    const { api, interruption, timeoutMs } = this.options;
    interruption.throwIfAborted();
    await forEachLimit(
      this.groups.flatMap(({ unit }) => unit && !unit.root ? unit.deployers : []),
      (located) =>
        this.#poll(
          "Record the start",
          toAdvance((signal) => recordToolCluster(api.client, located, signal)),
          timeoutMs,
        ),
    );
    await forEachLimit(
      this.#listLeases(),
      (lease) => this.#poll("Record the start", toAdvance((signal) => lease.acquire(signal)), timeoutMs),
    );
  }

  /**
   * Sends the step's request, if it has one. Ctrl-C does not abort the sending, because from here on no step can be
   * undone.
   */
  async request(step: Step): Promise<void> {
    const { request, description } = step;
    if (!request) return;
    this.options.interruption.throwIfAborted();
    step.isRequested = true;
    await this.#poll(description, request, this.options.timeoutMs);
    delete step.request;
  }

  async run(group: Group, step: Group["steps"][number]): Promise<void> {
    const { interruption, timeoutMs } = this.options;
    this.#started.getOrInsert(group, []).push(step);
    await this.request(step);
    await this.#poll(step.description, async (signal, warn) => {
      interruption.throwIfAborted();
      return await step.advance(signal, warn);
    }, timeoutMs);
    step.isDone = true;
  }

  /**
   * Undoes the edits of the started steps, and prints a warning for each step that it cannot undo. It does nothing once
   * a step may have switched a Release between observe-only mode and deploying.
   */
  async undo(): Promise<void> {
    if (this.isRequested) return;
    for (const [group, started] of [...this.#started].reverse()) {
      const steps = started.filter(({ undo }) => undo).reverse();
      if (steps.length === 0 || await this.#hasChanged(group)) continue;
      for (const step of started) Object.assign(step, { isDone: false });
      for (const { description, undo } of steps) {
        await this.#poll(description, undo!, CLEANUP_MS).catch((error) =>
          this.options.io.printError(`warning: Cannot undo the step "${description}": ${formatError(error)}`)
        );
      }
    }
  }

  /**
   * Marks this run as ended, by removing the expiry time `until` from each object's annotation `SWITCH_RECORD`. A
   * failed removal is ignored, because the annotation expires within a minute anyway.
   */
  async end(): Promise<void> {
    this.stopRenewing();
    await forEachLimit(
      this.#listLeases(),
      (lease) => this.#poll("Record the end", toAdvance((signal) => lease.release(signal)), LOOKUP_MS).catch(() => {}),
    );
  }

  stopRenewing(): void {
    for (const lease of this.#listLeases()) lease.stopRenewing();
  }

  #listLeases(): RecordLease[] {
    return [...new Set(this.groups.flatMap(({ unit }) => unit?.deployers.map(({ lease }) => lease) ?? []))];
  }

  /**
   * Whether another client has changed `spec.observeOnly` of one of the group's Releases. A Release that cannot be read
   * counts as unchanged, so that the undo goes ahead and Argo CD or Flux does not stay stopped.
   */
  async #hasChanged({ unit }: Group): Promise<boolean> {
    const { client, clock } = this.options.api;
    using timeout = startTimeout(clock, LOOKUP_MS);
    for (const { release } of unit?.members ?? []) {
      const { spec } = await rereadRelease(client, release, timeout.signal).catch(() => release);
      if (!spec.observeOnly !== !release.spec.observeOnly) return true;
    }
    return false;
  }

  async #poll(description: string, advance: Step["advance"], timeoutMs: number): Promise<void> {
    const { io } = this.options;
    const warnings = new Set<string>();
    const warn = (text: string): void => {
      if (!warnings.has(text)) io.printError(`warning: ${text}`);
      warnings.add(text);
    };
    let reported: string | undefined;
    const report = (message: string): void => {
      if (message !== reported) io.printError(`waiting: ${reported = message}`);
    };
    const run = (check: (signal: AbortSignal) => Promise<Progress<number>>, timeoutMs: number): Promise<number> =>
      poll(check, {
        clock: io.clock,
        timeoutMs,
        timeoutMessage: `The step "${description}" did not finish`,
        onProgress: io.confirm && this.showsProgress ? report : undefined,
      });
    /**
     * Advances the step once. `done: 0` means that the step has finished. A positive `done` means that the step is
     * still waiting for Argo CD or Flux, and needs that many extra milliseconds.
     */
    const check = async (signal: AbortSignal, mayExtend: boolean): Promise<Progress<number>> => {
      const progress = await advance(signal, warn).catch((error): StepProgress => {
        if (!hasReason(error, "Conflict")) throw error;
        return { pending: error.message };
      });
      if ("done" in progress) return { done: 0 };
      if (!mayExtend || !("pending" in progress) || !progress.toolTimeoutMs) return progress;
      report(progress.pending);
      return { done: progress.toolTimeoutMs };
    };
    const toolTimeoutMs = await run((signal) => check(signal, true), timeoutMs);
    if (toolTimeoutMs > 0) {
      await run((signal) => check(signal, false), Math.min(toolTimeoutMs + timeoutMs, MAX_TIMEOUT_MS));
    }
  }
}
