/** Shows the state of objects and hooks, and the progress of the waves. @module */
import type { JSX } from "preact";
import type { InventoryEntry, Release } from "../../../../../shared/api/mod.ts";
import type { StaleCauses } from "../../api/hooks.ts";
import { Badge, type Tone } from "../../components/mod.ts";
import { withQuery } from "../../router.ts";
import { Bar } from "../common/layout.tsx";
import {
  listObjectProblems,
  type ObjectResult,
  readObjectDrift,
  readObjectHealth,
} from "../../../../../shared/api/state/mod.ts";

interface EntryProps {
  entry: InventoryEntry;
  stale: StaleCauses;
}

export const STATE_TONES: Record<ObjectResult["state"], Tone> = {
  Healthy: "ok",
  InSync: "ok",
  Succeeded: "ok",
  Pending: "progress",
  Progressing: "progress",
  Running: "progress",
  Drifted: "warn",
  Degraded: "bad",
  Failed: "bad",
  Missing: "bad",
  Suspended: "paused",
  Stale: "stale",
  Unknown: "unknown",
};

export function describeEntryProblem(entry: InventoryEntry): string {
  return listObjectProblems(entry).join("\n").replace(" (rule: built-in)", "");
}

export function ResultBadge({ state, outdated }: ObjectResult): JSX.Element {
  if (outdated) return <Badge tone="stale" title={outdated.cause}>{state}, was {outdated.state}</Badge>;
  return <Badge tone={STATE_TONES[state]}>{state}</Badge>;
}

export function HealthBadge({ entry, stale }: EntryProps): JSX.Element {
  const health = readObjectHealth(entry, stale);
  // A workload in a crash loop is Progressing until its deadline.
  if (health.state === "Progressing" && entry.cause) return <Badge tone="warn" title={entry.cause}>Progressing</Badge>;
  return <ResultBadge {...health} />;
}

/** Shows the health and the drift, but reports a missing object only once. */
export function EntryBadges({ entry, stale }: EntryProps): JSX.Element {
  const isMissing = entry.state === "Missing" && entry.drift?.state === "Missing";
  return (
    <>
      <HealthBadge entry={entry} stale={stale} />
      {!isMissing && <ResultBadge {...readObjectDrift(entry, stale)} />}
    </>
  );
}

/** Shows the progress of each wave. Each one links to its objects. */
export function Waves(
  { release, isStale, selected }: { release: Release; isStale: boolean; selected?: string },
): JSX.Element {
  return (
    <div class="waves">
      {release.status?.waves?.map(({ wave, objects, applied, healthy }) => (
        <a
          key={wave}
          href={withQuery({ tab: "objects", wave: selected === `${wave}` ? "" : `${wave}` })}
          aria-current={selected === `${wave}` ? "true" : undefined}
        >
          <strong>Wave {wave}</strong>
          <Bar total={objects} parts={[[isStale ? "stale" : "ok", healthy], ["progress", applied - healthy]]} />
          <span class="muted small">
            {`${applied} of ${objects} applied, ${healthy} healthy${isStale ? " (stale)" : ""}`}
          </span>
        </a>
      ))}
    </div>
  );
}
