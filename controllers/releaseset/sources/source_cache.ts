/** The state that pinning keeps for one set between reconciles. Losing it costs only extra requests. @module */
import type { PinnedArtifact, ReleaseSet } from "../../../shared/api/mod.ts";
import type { ResolvedReleaseSet, ResolvedRevision, SourcePins } from "../../../shared/releaseset/resolve/mod.ts";
import { ReferenceStore } from "./reference_store.ts";
import { type DataObjects, ReferencedObjects } from "./referenced_objects.ts";
import type { SnapshotUses } from "./shared_snapshots.ts";

export class SourceCache {
  readonly references: ReferenceStore;
  readonly objects: ReferencedObjects = new ReferencedObjects();
  /**
   * The ConfigMaps and Secrets that `readReferences` last accepted. `basis` identifies the generation of the set, the
   * sync request and the source revisions that they were checked against.
   */
  verified: { basis: string; objects: DataObjects } | undefined;
  /** The last complete result, and the pin keys that it was resolved for. */
  last: { desired: ResolvedReleaseSet; keys: ReadonlySet<string>; result: ResolvedRevision } | undefined;
  /** For each pin key, the name of the Git snapshot that was found to have its files, and the digest of those files. */
  readonly snapshots: Map<string, { digest: string; name: string }> = new Map();
  /**
   * The pins and artifacts that `pinInPlace` is preparing. They must not be deleted before a Release refers to them.
   */
  inPlace: { pins: SourcePins; artifacts: readonly PinnedArtifact[] } | undefined;
  readonly inPlaceObjects: ReferencedObjects = new ReferencedObjects();

  constructor({ metadata: { namespace = "", name } }: ReleaseSet, readonly uses: SnapshotUses) {
    this.references = new ReferenceStore(namespace, name);
  }
}
