/** Shows how live objects differ from their desired state. @module */
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { LiveDifference, LiveKey, LiveObject } from "../../../../../shared/api/live/mod.ts";
import type { InventoryEntry, Release } from "../../../../../shared/api/mod.ts";
import type { JsonValue } from "../../../../../shared/base/json/mod.ts";
import { toYaml } from "../../../../../shared/base/yaml/mod.ts";
import { Empty, Loading } from "../../components/mod.ts";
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

const OBJECTS_PER_PAGE = 25;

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

export function FieldChanges(
  { difference: { change, fields = [], message } }: { difference: LiveDifference },
): JSX.Element {
  if (change === "Removed") return <Banner tone="warn">The object is missing on the cluster.</Banner>;
  if (change !== "Changed") return <Banner tone="unknown">Cannot compare the object: {message}</Banner>;
  if (fields.length === 0) return <Banner tone="warn">The object differs from its desired state.</Banner>;
  const hasValues = fields.some(({ from, to }) => from !== undefined || to !== undefined);
  const cell = (side: string, value: JsonValue | undefined) =>
    value === undefined ? <td class="muted">Not set</td> : (
      <td class={side}>
        <pre>{toYaml(value).trimEnd()}</pre>
      </td>
    );
  return (
    <table class="field-changes">
      <thead>
        <tr>
          {(hasValues ? ["Field", "Desired", "Live"] : ["Field"]).map((title) => (
            <th key={title} scope="col">{title}</th>
          ))}
        </tr>
      </thead>
      <tbody>
        {fields.map(({ path, from, to }) => (
          <tr key={path}>
            <th scope="row">
              <code>{path.split(/(?=\/)/).flatMap((segment, index) => [<wbr key={index} />, segment])}</code>
            </th>
            {hasValues && <>{cell("desired", from)}{cell("live", to)}</>}
          </tr>
        ))}
      </tbody>
    </table>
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
        ? <Difference difference={difference} entry={entry} />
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

function Difference(
  { difference, entry }: { difference: LiveDifference; entry: InventoryEntry | undefined },
): JSX.Element {
  return (
    <>
      <FieldChanges difference={difference} />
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
  const [limit, setLimit] = useState(OBJECTS_PER_PAGE);
  const diff = useLive<LiveDiff>({ release, subresource: "diff", query: { from, to: "live", values: "true" } });
  if (!diff.data && !diff.error) return <Loading />;
  const byId = new Map(entries.map((entry) => [formatId(entry), entry]));
  const objects = diff.data?.objects ??
    entries.filter(hasDrifted).map((entry) => ({ ...parseId(formatId(entry)), ...recordedDifference(entry)! }));
  const remarks = [
    ...diff.data?.addedFields?.map((added) => ({ ...added, message: describeAdded(added.paths) })) ?? [],
    ...diff.data?.notes ?? [],
  ];
  const remaining = Math.max(0, objects.length - limit) + Math.max(0, remarks.length - limit);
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
        <NoDifferences isStale={diff.isStale}>The live objects match this Render.</NoDifferences>
      )}
      {objects.slice(0, limit).map((object) => (
        <section key={formatId(object)} class="card section" aria-label={formatId(object)}>
          <h2>
            <a class="problem-name" href={selectionHref(object, "difference")}>{formatObject(object)}</a>
          </h2>
          <Difference difference={object} entry={byId.get(formatId(object))} />
        </section>
      ))}
      {remarks.slice(0, limit).map((remark, index) => (
        <p key={index} class="muted message">
          <a href={selectionHref(remark, "live")}>{formatObject(remark)}</a>: {remark.message}
        </p>
      ))}
      {remaining > 0 && (
        <button type="button" onClick={() => setLimit(limit * 2)}>
          Show more objects ({remaining} left)
        </button>
      )}
    </>
  );
}
