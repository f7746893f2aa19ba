/** Shows a Release's objects by wave, with their health and drift. @module */
import type { JSX } from "preact";
import { useMemo, useState } from "preact/hooks";
import { activeRender, isObserved } from "../../../../../shared/api/browser/mod.ts";
import type { HealthState, InventoryEntry, Release } from "../../../../../shared/api/mod.ts";
import type { StaleCauses } from "../../api/hooks.ts";
import { Badge, type Tone } from "../../components/badge.tsx";
import { Empty } from "../../components/states.tsx";
import { type Column, Table } from "../../components/table.tsx";
import { useQuery, withQuery } from "../../router.ts";
import { formatCount, formatObject } from "../common/format.ts";
import { Bar, Dialog, Fields, matchesSearch, SearchBox } from "../common/layout.tsx";
import { Time } from "../common/time.tsx";

interface EntryProps {
  entry: InventoryEntry;
  stale: StaleCauses;
}

const HEALTH_TONES: Record<HealthState, Tone> = {
  Healthy: "ok",
  Progressing: "progress",
  Degraded: "bad",
  Suspended: "paused",
  Missing: "bad",
  Unknown: "unknown",
};
const DRIFT_TONES = { InSync: "ok", Drifted: "warn", Missing: "warn", Unknown: "unknown" } as const;

/** Returns 0 for an object without problems, and a higher number for a worse problem. */
export function severity({ state, drift, cause }: InventoryEntry): number {
  if (state === "Degraded" || cause) return 4;
  if (state === "Missing") return 3;
  if (drift?.state === "Drifted" || drift?.state === "Missing") return 2;
  return state === "Unknown" ? 1 : 0;
}

export function describeProblem({ state, message, drift }: InventoryEntry): string {
  const managers = drift?.changedBy?.map(({ manager }) => manager).join(", ");
  return [
    state !== "Healthy" && message,
    drift?.state === "Drifted" && `Changed${managers ? ` by ${managers}` : ""}: ${drift.fields?.join(", ") ?? ""}`,
  ].filter(Boolean).join("\n");
}

export function HealthBadge({ entry, stale }: EntryProps): JSX.Element {
  const { state, assessedRenderRef, renderRef, unchanged } = entry;
  if (!state) return <Badge tone="unknown">Not checked</Badge>;
  const cause = stale.Healthy ?? (assessedRenderRef !== renderRef && !unchanged && "Assessed for an earlier Render");
  return cause
    ? <Badge tone="stale" title={cause}>Stale, was {state}</Badge>
    : <Badge tone={HEALTH_TONES[state]}>{state}</Badge>;
}

export function DriftBadge({ entry: { drift, renderRef }, stale }: EntryProps): JSX.Element {
  if (!drift) return <Badge tone="unknown">Not checked</Badge>;
  const cause = stale.InSync ?? (drift.checkedRenderRef !== renderRef && "Compared with an earlier Render");
  return cause
    ? <Badge tone="stale" title={cause}>Stale, was {drift.state}</Badge>
    : <Badge tone={DRIFT_TONES[drift.state]}>{drift.state}</Badge>;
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

const idOf = (entry: InventoryEntry): string => `${entry.group} ${formatObject(entry)}`;

export function Objects(
  { release, entries, stale }: { release: Release; entries: InventoryEntry[]; stale: StaleCauses },
): JSX.Element {
  const [search] = useQuery("q");
  const [wave] = useQuery("wave");
  const [problems, setProblems] = useQuery("problems");
  const [openId, setOpenId] = useState<string>();
  const active = activeRender(release.status)?.renderRef;
  const rows = useMemo(
    () =>
      entries.filter((entry) =>
        (!wave || `${entry.wave ?? 0}` === wave) && (!problems || severity(entry) > 0) &&
        (!search || matchesSearch(search, formatObject(entry)))
      ).sort((a, b) => (a.wave ?? 0) - (b.wave ?? 0) || severity(b) - severity(a)),
    [entries, search, wave, problems],
  );
  if (entries.length === 0) {
    return <Empty title="No objects">The Release does not manage any objects at the moment.</Empty>;
  }
  const details = (entry: InventoryEntry) =>
    entry.cause || describeProblem(entry) ||
    (entry.renderRef === active || isObserved(entry) ? entry.message : "From an earlier Render");
  const columns: Column<InventoryEntry>[] = [
    { title: "Wave", width: "4.5rem", cell: (entry) => entry.wave ?? 0 },
    { title: "Kind", width: "13%", cell: (entry) => entry.kind },
    {
      title: "Name",
      width: "18%",
      cell: (entry) => (
        <button
          type="button"
          class="link-button"
          aria-haspopup="dialog"
          onClick={() => setOpenId(idOf(entry))}
        >
          {entry.name}
        </button>
      ),
    },
    { title: "Namespace", width: "10%", cell: (entry) => entry.namespace },
    {
      title: "Health",
      width: stale.Healthy ? "12rem" : "9.5rem",
      cell: (entry) => <HealthBadge entry={entry} stale={stale} />,
    },
    {
      title: "Drift",
      width: stale.InSync ? "11rem" : "8.5rem",
      cell: (entry) => <DriftBadge entry={entry} stale={stale} />,
    },
    { title: "Details", cell: (entry) => <span class="muted" title={details(entry)}>{details(entry)}</span> },
  ];
  const open = openId === undefined ? undefined : entries.find((entry) => idOf(entry) === openId);
  return (
    <>
      <Waves release={release} isStale={stale.Healthy !== undefined} selected={wave} />
      <div class="toolbar">
        <SearchBox label="Search objects" />
        <label class="check">
          <input type="checkbox" checked={!!problems} onChange={() => setProblems(problems ? "" : "true")} />
          Problems only
        </label>
        <span class="muted" role="status">
          {rows.length.toLocaleString("en")} of {formatCount(entries.length, "object")}
        </span>
      </div>
      {rows.length === 0
        ? (
          <Empty icon="search" title="No objects match">
            <a href={withQuery({ q: "", wave: "", problems: "" })}>Clear the filters</a>
          </Empty>
        )
        : <Table virtual label="Objects" columns={columns} rows={rows} rowKey={idOf} />}
      {open && <ObjectDetails entry={open} stale={stale} onClose={() => setOpenId(undefined)} />}
    </>
  );
}

function ObjectDetails({ entry, stale, onClose }: EntryProps & { onClose(): void }): JSX.Element {
  const { drift } = entry;
  const paths = (list: string[] | undefined) => list && <code class="message">{list.join("\n")}</code>;
  return (
    <Dialog title={formatObject(entry)} onClose={onClose}>
      {(close) => (
        <>
          <div class="modal-body" role="group" aria-label="Details" tabIndex={0}>
            <Fields
              values={{
                "API version": [entry.group, entry.version].filter(Boolean).join("/"),
                Wave: entry.wave ?? 0,
                Health: <HealthBadge entry={entry} stale={stale} />,
                Message: entry.message,
                Drift: <DriftBadge entry={entry} stale={stale} />,
                "Changed fields": paths(drift?.fields),
                "Changed by": drift?.changedBy?.map(({ manager, time }) => (
                  <div key={manager}>
                    {manager} <Time at={time} />
                  </div>
                )),
                "Added manually": paths(drift?.added),
              }}
            />
          </div>
          <div class="modal-footer">
            <button type="button" onClick={close}>Close</button>
          </div>
        </>
      )}
    </Dialog>
  );
}
