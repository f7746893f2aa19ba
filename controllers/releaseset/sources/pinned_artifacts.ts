/**
 * Computes `status.pinnedArtifacts`, the charts, OCI artifacts and dependencies that the source controllers must retain
 * for the set.
 * @module
 */
import type { PinnedArtifact } from "../../../shared/api/mod.ts";
import { canonicalJson } from "../../../shared/base/json/mod.ts";
import { sortByKey } from "../../../shared/hub/mod.ts";
import type { SourcePins } from "../../../shared/releaseset/resolve/mod.ts";

/** Lists the requested artifacts and those of the pins once each, in a stable order. */
export function listPinnedArtifacts(
  requested: readonly PinnedArtifact[],
  retained: readonly SourcePins[],
): PinnedArtifact[] {
  const pinned = retained.flatMap((pins) => [...pins.values()]).flatMap((pin) => "value" in pin && pin.artifact || []);
  const distinct = new Map([...requested, ...pinned].map((artifact) => [canonicalJson(artifact), artifact]));
  return sortByKey(distinct).map(([, artifact]) => artifact);
}
