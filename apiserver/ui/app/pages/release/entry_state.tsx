/** Shows the health and drift that the inventory records for an object, and the progress of the waves. @module */
import type { JSX } from "preact";
import type { HealthState, InventoryEntry, Release } from "../../../../../shared/api/mod.ts";
import type { StaleCauses } from "../../api/hooks.ts";
import { Badge, type Tone } from "../../components/badge.tsx";
import { withQuery } from "../../router.ts";
import { Bar } from "../common/layout.tsx";
import { omitBuiltInRule } from "../../../../../shared/api/state/mod.ts";

interface EntryProps {
  entry: InventoryEntry;
  stale: StaleCauses;
}

export const HEALTH_TONES: Record<HealthState, Tone> = {
  Healthy: "ok",
  Progressing: "progress",
  Degraded: "bad",
  Suspended: "paused",
  Missing: "bad",
  Unknown: "unknown",
};
const DRIFT_TONES = { InSync: "ok", Drifted: "warn", Missing: "warn", Unknown: "unknown" } as const;

export const isDrifted = ({ drift }: InventoryEntry): boolean =>
  drift?.state === "Drifted" || drift?.state === "Missing";

/** Returns 0 for an object without problems, and a higher number for a worse problem. */
export function severity(entry: InventoryEntry): number {
  const { state, cause } = entry;
  if (state === "Degraded" || cause) return 4;
  if (state === "Missing") return 3;
  if (isDrifted(entry)) return 2;
  return state === "Unknown" ? 1 : 0;
}

export function describeProblem({ state, message, drift }: InventoryEntry): string {
  const managers = drift?.changedBy?.map(({ manager }) => manager).join(", ");
  return [
    state !== "Healthy" && omitBuiltInRule(message ?? ""),
    drift?.state === "Drifted" && `Changed${managers ? ` by ${managers}` : ""}: ${drift.fields?.join(", ") ?? ""}`,
  ].filter(Boolean).join("\n");
}

export function HealthBadge({ entry, stale }: EntryProps): JSX.Element {
  const { state, assessedRenderRef, renderRef, unchanged } = entry;
  if (!state) return <Badge tone="unknown">Not checked</Badge>;
  const cause = stale.Healthy ?? (assessedRenderRef !== renderRef && !unchanged && "Assessed for an earlier Render");
  if (cause) return <Badge tone="stale" title={cause}>Stale, was {state}</Badge>;
  // A workload in a crash loop is Progressing until its deadline.
  const isStuck = state === "Progressing" && entry.cause;
  return <Badge tone={isStuck ? "warn" : HEALTH_TONES[state]} title={entry.cause}>{state}</Badge>;
}

export function DriftBadge({ entry: { drift, renderRef }, stale }: EntryProps): JSX.Element {
  if (!drift) return <Badge tone="unknown">Not checked</Badge>;
  const cause = stale.InSync ?? (drift.checkedRenderRef !== renderRef && "Compared with an earlier Render");
  return cause
    ? <Badge tone="stale" title={cause}>Stale, was {drift.state}</Badge>
    : <Badge tone={DRIFT_TONES[drift.state]}>{drift.state}</Badge>;
}

/** Shows the health and the drift, but reports a missing object only once. */
export function EntryBadges({ entry, stale }: EntryProps): JSX.Element {
  const isMissing = entry.state === "Missing" && entry.drift?.state === "Missing";
  return (
    <>
      <HealthBadge entry={entry} stale={stale} />
      {!isMissing && <DriftBadge entry={entry} stale={stale} />}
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
