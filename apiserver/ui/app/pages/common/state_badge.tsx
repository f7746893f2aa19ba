/** Shows the overall state and the flags of a Release. @module */
import type { JSX } from "preact";
import type { Release } from "../../../../../shared/api/mod.ts";
import { listStateWords, readReleaseState, summarizeRelease } from "../../../../../shared/api/state/mod.ts";
import type { StaleCauses } from "../../api/hooks.ts";
import { Badge } from "../../components/badge.tsx";
import { TONES } from "../../fleet/model.ts";

export function StateBadge({ release, stale }: { release: Release; stale: StaleCauses }): JSX.Element {
  const overview = summarizeRelease(readReleaseState(release, stale));
  return (
    <Badge tone={TONES[overview.overall]} title={overview.cause?.message}>{listStateWords(overview).join(", ")}</Badge>
  );
}
