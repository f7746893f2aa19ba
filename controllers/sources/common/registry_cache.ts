/** In-memory fetch state of the artifacts requested from a registry. @module */
import {
  findArtifactEntry,
  type HelmRegistry,
  type OCIRegistry,
  type RegistryStatus,
} from "../../../shared/api/mod.ts";
import { isCurrent } from "../../../shared/api/state/mod.ts";
import type { SourceFailure } from "../../common/remote/mod.ts";
import type { SyncRequest } from "./sync_requests.ts";
import { type ArtifactRequest, artifactRequestId } from "./artifact_requests.ts";

export type Registry = HelmRegistry | OCIRegistry;
export type ArtifactEntry = NonNullable<RegistryStatus["artifacts"]>[number];

export interface ArtifactState {
  readonly request: ArtifactRequest;
  entry: ArtifactEntry;
  /** Monotonic time of the next fetch, in ms. 0 for an item that is new or whose fetch was requested. */
  dueAt: number;
  /** Number of consecutive failures. */
  failures: number;
  /** Whether {@link entry} was fetched and verified under the current spec. */
  sameSpec: boolean;
}

/** An event to emit after the corresponding status has been written. */
interface PendingEvent {
  type: "Normal" | "Warning";
  reason: string;
  message: string;
}

/** The fetch state of one registry. It is discarded when the spec or the fetch annotation changes. */
export class RegistryCache {
  readonly items = new Map<string, ArtifactState>();
  pendingEvents: PendingEvent[] = [];
  /** The last failure to open a session, as opposed to the failure of a single artifact. */
  failure: SourceFailure | undefined;
  failures = 0;
  /** Monotonic time of the next connectivity check if no artifacts are requested, in ms. */
  checkAt = 0;
  /** The last failure with Retry-After, and the monotonic time until which it stops requests for all artifacts. */
  pause: { failure: SourceFailure; until: number } | undefined;
  /** The items of each sync request, by request ID. */
  #requests = new Map<string, ArtifactState[]>();

  constructor(readonly generation: string) {}

  /** Tracks exactly the requested artifacts and returns their items. New items start from the stored status. */
  update(requests: readonly ArtifactRequest[], registry: Registry): ArtifactState[] {
    const ids = new Set(requests.map(artifactRequestId));
    for (const id of this.items.keys()) if (!ids.has(id)) this.items.delete(id);
    const { status, metadata } = registry;
    const current = isCurrent(status, { metadata });
    let known: Map<string, ArtifactEntry> | undefined;
    return requests.map((request) => {
      const id = artifactRequestId(request);
      let item = this.items.get(id);
      if (!item) {
        known ??= new Map((status?.artifacts ?? []).map((entry) => [artifactRequestId(entry), entry]));
        const entry = known.get(id) ?? { ...findArtifactEntry(status, request), ...request };
        item = { request, entry, dueAt: 0, failures: 0, sameSpec: current && entry.reason === undefined };
        this.items.set(id, item);
      }
      return item;
    });
  }

  /** Makes the items of each new sync request due immediately. Call after {@link update}. */
  trackRequests(requests: readonly SyncRequest[]): void {
    const known = this.#requests;
    this.#requests = new Map();
    for (const { id, artifact } of requests) {
      const item = artifact && this.items.get(artifactRequestId(artifact));
      if (item && !known.get(id)?.includes(item)) item.dueAt = 0;
      this.#requests.set(id, [...this.#requests.get(id) ?? [], ...item ? [item] : []]);
    }
  }

  /** Returns the IDs of the sync requests whose fetch has finished, successfully or not. */
  handledRequests(): string[] {
    return [...this.#requests].filter(([, items]) => items.every((item) => item.dueAt !== 0)).map(([id]) => id);
  }
}
