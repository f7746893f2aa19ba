/**
 * Shows that `convoy switch` is still working on an Argo CD or Flux object. The object's switch record (the annotation
 * `SWITCH_RECORD`) has an expiry time, `until`, which this module keeps extending. For a part of every switch, no tool
 * deploys the application. Convoy reports that as a problem only if the record has expired.
 * @module
 */
import { type Release, SWITCH_RECORD } from "../../shared/api/mod.ts";
import type { Clock } from "../../shared/base/runtime/mod.ts";
import {
  ignoreNotFound,
  keyOf,
  type KubeClient,
  type KubeObject,
  type Resource,
} from "../../shared/kube/client/mod.ts";
import { readRecord, SWITCH_MANAGER, type SwitchRecord } from "./record.ts";

const DURATION_MS = 60_000;
const RENEWAL_MS = 20_000;
const RETRY_MS = 3_000;

export class RecordLease {
  /** The values of `until` that this run has written. They distinguish its record from that of another run. */
  readonly #issued = new Set<string | undefined>();
  #cancelRenewal: (() => void) | undefined;

  constructor(
    private readonly client: KubeClient,
    private readonly clock: Clock,
    private readonly deployer: { resource: Resource; object: KubeObject },
  ) {}

  /**
   * Returns the value that the caller should write to the annotation `SWITCH_RECORD`. It also starts to extend the
   * expiry time `until` in that annotation periodically.
   */
  formatRecord<T>(releases: { release: Release }[], restore: T): string {
    this.#schedule(RENEWAL_MS);
    const keys = releases.map(({ release }) => keyOf(release));
    const isEntryPoint =
      releases.some(({ release: { spec: { convertedFrom } } }) => convertedFrom && !convertedFrom.parents?.length) ||
      undefined;
    return JSON.stringify(
      { releases: keys, restore, isEntryPoint, until: this.#createUntil() } satisfies SwitchRecord<T>,
    );
  }

  /** Whether this run of `convoy switch` was the last to write the annotation `SWITCH_RECORD` of `live`. */
  holds(live: KubeObject): boolean {
    return this.#issued.has(readRecord(live)?.until);
  }

  read(signal: AbortSignal): Promise<KubeObject | undefined> {
    return ignoreNotFound(this.client.get(this.deployer.resource, this.deployer.object.metadata, { signal }));
  }

  /**
   * If an earlier run of `convoy switch` has left a switch record on the object, writes a new expiry time into it and
   * starts to extend that time periodically.
   * @throws StatusError Conflict
   */
  async acquire(signal: AbortSignal): Promise<void> {
    const live = readRecord(this.deployer.object) && await this.read(signal);
    if (!live || !readRecord(live)) return;
    this.#schedule(RENEWAL_MS);
    await this.#write(live, this.#createUntil(), signal);
  }

  /** Stops extending the switch record's expiry time, and leaves the record as it is. */
  stopRenewing(): void {
    this.#cancelRenewal?.();
    this.#cancelRenewal = undefined;
  }

  /**
   * Removes the expiry time from the switch record, unless another run has taken over the record.
   * @throws StatusError Conflict
   */
  async release(signal: AbortSignal): Promise<void> {
    this.stopRenewing();
    const live = this.#issued.size > 0 && await this.read(signal);
    if (live && this.holds(live)) await this.#write(live, undefined, signal);
  }

  #schedule(delayMs: number): void {
    this.stopRenewing();
    const abort = new AbortController();
    const cancel = this.clock.after(delayMs, () =>
      void this.#renew(abort.signal).catch(() => {
        if (!abort.signal.aborted) this.#schedule(RETRY_MS);
      }));
    this.#cancelRenewal = () => {
      cancel();
      abort.abort();
    };
  }

  async #renew(signal: AbortSignal): Promise<void> {
    const live = await this.read(signal);
    signal.throwIfAborted();
    if (!live || !this.holds(live)) return this.#schedule(RENEWAL_MS);
    await this.#write(live, this.#createUntil(), signal);
    if (!signal.aborted) this.#schedule(RENEWAL_MS);
  }

  #createUntil(): string {
    const until = new Date(this.clock.now() + DURATION_MS).toISOString();
    this.#issued.add(until);
    return until;
  }

  async #write(live: KubeObject, until: string | undefined, signal: AbortSignal): Promise<void> {
    const annotations = { [SWITCH_RECORD]: JSON.stringify({ ...readRecord(live), until }) };
    const body = { metadata: { resourceVersion: live.metadata.resourceVersion, annotations } };
    const options = { fieldManager: SWITCH_MANAGER, signal };
    await this.client.patch(this.deployer.resource, live.metadata, { type: "merge", body }, options);
  }
}
