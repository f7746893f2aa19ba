/** Writes the status during one reconcile. @module */
import type { Release, ReleaseStatus } from "../../../shared/api/mod.ts";
import type { Clock } from "../../../shared/base/runtime/mod.ts";
import { keyOf } from "../../../shared/kube/client/mod.ts";
import { type WriterDeps, writeReleaseStatus } from "../../../shared/status/release/mod.ts";

export class StatusWriter {
  #written: Release;

  constructor(private readonly deps: { writer: WriterDeps; clock: Clock }, release: Release) {
    this.#written = release;
  }

  /**
   * The Release as this reconcile last wrote it, or the cached one before the first write. A new status is compared
   * with it to find the changes.
   */
  get written(): Release {
    return this.#written;
  }

  /** Writes the status if it has changed. */
  async write(status: ReleaseStatus): Promise<void> {
    const { writer, clock } = this.deps;
    await writeReleaseStatus(writer, this.#written, status, clock.now());
    this.#written = writer.writeCache.latest("Release", keyOf(this.#written), this.#written) ?? this.#written;
  }
}
