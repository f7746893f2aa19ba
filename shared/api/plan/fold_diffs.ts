/** Shows once what many diffs have in common, so that the objects that differ stand out. @module */
import { formatCount, formatNames, formatObjectRef } from "../../base/format/mod.ts";
import { GROUP } from "../resources.ts";
import { getSettingsKey, isRoot } from "./origin.ts";
import type { DiffSection, PlanDiff, PlannedRelease, PlanObject, PlanReport, VersionLabels } from "./report.ts";

/** Up to this number, equal changes are clearer as they are. */
export const MAX_UNFOLDED = 3;

export interface ShownDiff extends Pick<PlanDiff, "objects" | "text"> {
  releases: PlannedRelease[];
  /** Divides `text`. */
  sections?: DiffSection[] | undefined;
  /** The name and file of an Argo CD or Flux object. Set if the diff shows an edit of that object itself. */
  title?: string | undefined;
  labels?: VersionLabels | undefined;
  /** The diff of the report, if `text` is truncated. */
  truncated?: PlanDiff | undefined;
  /** Says what stands for the objects that `text` omits. */
  folded?: string | undefined;
}

/** The change of one object. */
interface Part {
  diff: ShownDiff;
  object: PlanDiff["objects"][number];
  text: string;
  digest: string;
  isShownByChild: boolean;
}

/**
 * Splits a diff of Argo CD or Flux objects, such as Applications, into one diff for each edited object. Any other diff
 * is returned whole.
 */
export function splitSettings(diff: ShownDiff): ShownDiff[] {
  if (!diff.sections || !diff.releases.some(isRoot)) return [diff];
  let start = 0;
  return diff.sections.map((section) => {
    const object = diff.objects[section.object]!;
    return {
      releases: diff.releases,
      title: `${formatObjectRef({ ...object, group: "" })}${object.file ? ` in ${object.file}` : ""}`,
      objects: [object],
      sections: [{ ...section, object: 0 }],
      text: diff.text.slice(start, start += section.length),
    };
  });
}

/** @param diffs the default form of each diff of the report */
export function foldDiffs(report: PlanReport, diffs: readonly ShownDiff[]): ShownDiff[] {
  const parts = listParts(report, diffs);
  const repeated = [...Map.groupBy(parts.filter((part) => !part.isShownByChild), ({ digest }) => digest).values()]
    .filter(({ length }) => length > MAX_UNFOLDED);
  const labeled = [
    ...Map.groupBy(diffs.filter(({ labels }) => labels), ({ labels }) => JSON.stringify(labels!.changes)).values(),
  ]
    .filter(({ length }) => length > MAX_UNFOLDED);
  const moved = new Set<Part | ShownDiff>([...repeated.flat(), ...labeled.flat()]);
  const byDiff = Map.groupBy(parts, ({ diff }) => diff);
  const rest = diffs.flatMap((diff) =>
    diff.sections
      ? omitMoved(diff, byDiff.get(diff) ?? [], moved)
      : { ...diff, labels: moved.has(diff) ? undefined : diff.labels }
  );
  return [...repeated.map(mergeParts), ...labeled.map((group) => mergeLabels(group, byDiff)), ...rest];
}

function listParts(report: PlanReport, diffs: readonly ShownDiff[]): Part[] {
  const children = new Set(
    report.releases.filter(({ diff }) => diff !== undefined).flatMap((
      { namespace, name, set, origin },
    ) => [
      `Release ${namespace}/${name}`,
      `ReleaseSet ${namespace}/${set}`,
      origin?.object && getSettingsKey(origin.object),
    ]),
  );
  return diffs.flatMap((diff) => {
    let start = 0;
    return (diff.sections ?? []).map(({ object: position, length, digest, isInput }) => {
      const object = diff.objects[position]!;
      const child = `${object.kind} ${object.namespace || diff.releases[0]?.namespace}/${object.name}`;
      const isShownByChild = isInput === true && children.has(object.group === GROUP ? child : getSettingsKey(object));
      return { diff, object, digest, isShownByChild, text: diff.text.slice(start, start += length) };
    });
  });
}

function omitMoved(diff: ShownDiff, parts: readonly Part[], moved: ReadonlySet<Part | ShownDiff>): ShownDiff[] {
  const labels = moved.has(diff) ? undefined : diff.labels;
  const remaining = parts.filter((part) => !moved.has(part) && !(diff.title && part.isShownByChild));
  if (remaining.length === 0 && !labels) return [];
  const inputs = remaining.filter(({ isShownByChild }) => isShownByChild).map(({ object }) => object);
  return [{
    ...diff,
    labels,
    objects: labels ? diff.objects : remaining.map(({ object }) => object),
    text: remaining.map(({ text, isShownByChild }) => isShownByChild ? "" : text).join(""),
    folded: inputs.length > 0 ? `The other diffs show the effect of the changes to ${nameObjects(inputs)}` : undefined,
  }];
}

function mergeParts(parts: Part[]): ShownDiff {
  const objects = parts.map(({ object }) => object);
  return {
    releases: [...new Set(parts.flatMap(({ diff }) => diff.releases))],
    objects,
    text: parts[0]!.text,
    folded: `The same change, apart from names and checksums, in ${nameObjects(objects)}`,
  };
}

function mergeLabels(diffs: ShownDiff[], parts: ReadonlyMap<ShownDiff, Part[]>): ShownDiff {
  const all = diffs.map(({ labels }) => labels!);
  return {
    releases: diffs.flatMap(({ releases }) => releases),
    objects: diffs.flatMap((
      diff,
    ) => [...new Set(diff.objects).difference(new Set(parts.get(diff)?.map(({ object }) => object)))]),
    text: "",
    labels: {
      changes: all[0]!.changes,
      objects: all.reduce((sum, { objects }) => sum + objects, 0),
      workloads: all.flatMap(({ workloads }) => workloads),
    },
  };
}

/** Returns a text such as `108 objects (Deployment apps/a, Deployment apps/b, CronJob apps/c and 105 more)`. */
function nameObjects(objects: readonly PlanObject[]): string {
  const names = [...new Set(objects.map(formatObjectRef))];
  return names.length === 1
    ? names[0]!
    : `${formatCount(names.length, "object")} (${formatNames(names, MAX_UNFOLDED)})`;
}
