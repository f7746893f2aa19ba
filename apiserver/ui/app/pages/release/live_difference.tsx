/** Shows how live objects differ from their desired state. @module */
import { structuredPatch } from "diff";
import type { JSX } from "preact";
import { useMemo } from "preact/hooks";
import type { LiveDifference, LiveKey, LiveObject } from "../../../../../shared/api/live/mod.ts";
import type { InventoryEntry, Release } from "../../../../../shared/api/mod.ts";
import type { JsonValue } from "../../../../../shared/base/json/mod.ts";
import { toYaml } from "../../../../../shared/base/yaml/mod.ts";
import { Empty, Loading } from "../../components/mod.ts";
import { useDiffChoices, useIsWide } from "../common/diff_hooks.ts";
import { DiffLines, LayoutSwitch } from "../common/diff_lines.tsx";
import { type DiffItem, DiffList } from "../common/diff_list.tsx";
import { countLines, type Hunk } from "../common/diff_rows.ts";
import { Paged } from "../common/report_links.tsx";
import { formatCount, formatObject } from "../common/format.ts";
import { Banner } from "../common/layout.tsx";
import { Time } from "../../components/time.tsx";
import { useLive } from "./live_api.ts";
import { LiveNotices } from "./live_notices.tsx";
import { formatId, parseId, selectionHref } from "./tree_model.ts";
import { hasDrifted } from "../../../../../shared/api/state/mod.ts";

interface LiveDiff {
  objects: (LiveKey & LiveDifference)[];
  addedFields?: (LiveKey & { paths: string[] })[];
  notes?: (LiveKey & { message: string })[];
  valuesHidden?: true;
}

const SIDES = ["Desired", "Live"] as const;
const PATCH_OPTIONS = { context: 3, maxEditLength: 500 };
const REMARKS_PER_PAGE = 25;

/** Returns the result of the last drift check, which has paths but no values. */
export function recordedDifference(entry: InventoryEntry): LiveDifference | undefined {
  if (!hasDrifted(entry)) return undefined;
  const { state, fields = [] } = entry.drift!;
  return state === "Missing" ? { change: "Removed" } : { change: "Changed", fields: fields.map((path) => ({ path })) };
}

export function ChangedBy({ entry }: { entry: InventoryEntry }): JSX.Element {
  return (
    <>
      {entry.drift?.changedBy?.map(({ manager, time }, index) => (
        <span key={manager}>
          {index > 0 && ", "}
          {manager} <Time at={time} />
        </span>
      ))}
    </>
  );
}

/** Returns the diff hunks of each differing field. If the server sent no values for a field, its hunk has no lines. */
function toHunks({ fields = [] }: LiveDifference): Hunk[] {
  const format = (value: JsonValue | undefined): string => value === undefined ? "" : toYaml(value);
  const prefix = (sign: string, text: string): string[] => text.split("\n").slice(0, -1).map((line) => sign + line);
  return fields.flatMap(({ path: field, from, to }) => {
    const [desired, live] = [format(from), format(to)];
    const [first, ...rest] = structuredPatch("", "", desired, live, "", "", PATCH_OPTIONS)?.hunks ?? [];
    // The desired and the live value can look equal if the server has masked them as confidential. The diff then has no
    // hunk, so show the whole desired value as removed and the whole live value as added.
    const whole = { oldStart: 1, newStart: 1, lines: [...prefix("-", desired), ...prefix("+", live)] };
    return [{ ...first ?? whole, field }, ...rest];
  });
}

/** Returns the sentence to show instead of a diff, or undefined if there are fields to show. */
function explain({ change, fields = [], message }: LiveDifference): string | undefined {
  if (change === "Removed") return "The object is missing on the cluster.";
  if (change !== "Changed") return `Cannot compare the object: ${message}`;
  return fields.length === 0 ? "The object differs from its desired state." : undefined;
}

export function FieldChanges({ difference }: { difference: LiveDifference }): JSX.Element {
  const choices = useDiffChoices(true);
  const [ref, isWide] = useIsWide();
  const hunks = useMemo(() => toHunks(difference), [difference]);
  const explanation = explain(difference);
  const hasValues = countLines(hunks) > 0;
  return (
    <div class="diff-list" ref={ref}>
      {isWide && hasValues && <LayoutSwitch choices={choices} />}
      {explanation
        ? <Banner tone={difference.change === "Unknown" ? "unknown" : "warn"}>{explanation}</Banner>
        : (
          <div class="diff-frame">
            <DiffLines hunks={hunks} isSplit={isWide && choices[0].layout !== "unified"} sides={SIDES} isEager />
          </div>
        )}
    </div>
  );
}

export function ObjectDifference(
  { object, entry, isStale }: { object: LiveObject; entry: InventoryEntry | undefined; isStale: boolean },
): JSX.Element {
  // The response does not distinguish a missing object from one that the Release does not own. The inventory does.
  const isMissing = !object.live && object.unreadable.length === 0 && entry?.drift?.state === "Missing";
  const difference = isMissing ? recordedDifference(entry) : object.difference;
  const isCompared = object.desired && object.live && entry;
  return (
    <>
      {difference
        ? (
          <>
            <FieldChanges difference={difference} />
            <Origin difference={difference} entry={entry} />
          </>
        )
        : isCompared
        ? <NoDifferences isStale={isStale}>The live object matches its desired state.</NoDifferences>
        : <Empty title="Not compared">A comparison needs a desired manifest and a live object of this Release.</Empty>}
      {entry?.drift?.added && <p class="muted small message">{describeAdded(entry.drift.added)}</p>}
    </>
  );
}

const describeAdded = (paths: string[]): string => `Added manually, which is not drift: ${paths.join(", ")}`;

function NoDifferences({ isStale, children }: { isStale: boolean | undefined; children: string }): JSX.Element {
  return isStale
    ? <Empty icon="stale" title="Not compared recently">The last comparison found nothing to report.</Empty>
    : <Empty icon="ok" title="No differences">{children}</Empty>;
}

function Origin(
  { difference, entry }: { difference: LiveDifference; entry: InventoryEntry | undefined },
): JSX.Element {
  return (
    <>
      {difference.change === "Changed" && difference.message && <p class="muted">Note: {difference.message}.</p>}
      {entry?.drift?.changedBy && (
        <p class="muted small">
          Changed by <ChangedBy entry={entry} />
        </p>
      )}
    </>
  );
}

/** Compares a Render with the cluster. If that fails, it shows the result of the last drift check. */
export function ReleaseDifference(
  { release, from, entries = [] }: { release: Release; from: string; entries: InventoryEntry[] | undefined },
): JSX.Element {
  const choices = useDiffChoices(true);
  const diff = useLive<LiveDiff>({ release, subresource: "diff", query: { from, to: "live", values: "true" } });
  const objects = useMemo(() => {
    const byId = new Map(entries.map((entry) => [formatId(entry), entry]));
    const found = diff.data?.objects ??
      entries.filter(hasDrifted).map((entry) => ({ ...parseId(formatId(entry)), ...recordedDifference(entry)! }));
    return found.map((object) => toItem(object, byId.get(formatId(object))));
  }, [diff.data, entries]);
  if (!diff.data && !diff.error) return <Loading />;
  const remarks = [
    ...diff.data?.addedFields?.map((added) => ({ ...added, message: describeAdded(added.paths) })) ?? [],
    ...diff.data?.notes ?? [],
  ];
  return (
    <>
      <LiveNotices live={diff} subject="Live values" />
      {!diff.data && objects.length > 0 && (
        <p>The last drift check found {formatCount(objects.length, "object")} to differ.</p>
      )}
      {diff.data?.valuesHidden && objects.length > 0 && (
        <Banner tone="unknown">
          Values that may come from a Secret, or that the Release does not own, are hidden.
        </Banner>
      )}
      {diff.data && objects.length === 0 && (
        <NoDifferences isStale={diff.isStale}>The live objects match this version.</NoDifferences>
      )}
      {objects.length > 0 && <DiffList items={objects} choices={choices} sides={SIDES} />}
      <Paged items={remarks} size={REMARKS_PER_PAGE} label="notes">
        {(shown) =>
          shown.map((remark, index) => (
            <p key={index} class="muted message">
              <a href={selectionHref(remark, "live")}>{formatObject(remark)}</a>: {remark.message}
            </p>
          ))}
      </Paged>
    </>
  );
}

function toItem(object: LiveKey & LiveDifference, entry: InventoryEntry | undefined): DiffItem {
  const explanation = explain(object);
  return {
    title: formatObject(object),
    change: object.change === "Removed" ? "Missing" : object.change,
    hunks: toHunks(object),
    messages: explanation ? [explanation] : [],
    details: (
      <>
        <Origin difference={object} entry={entry} />
        <a class="small" href={selectionHref(object, "difference")}>Open the object</a>
      </>
    ),
  };
}
