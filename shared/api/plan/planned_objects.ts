/** Lists the objects of a report, each with what happens to it. @module */
import { formatCount, formatObjectRef } from "../../base/format/mod.ts";
import { MAX_UNFOLDED } from "./fold_diffs.ts";
import { createRenamer } from "./origin.ts";
import type { Consequence, PlanDiff, PlannedRelease, PlanObject, PlanReport } from "./report.ts";
import { createScoper, describeTruncation, type Scoped, toMember } from "./summary.ts";
import { describeVersionLabels } from "./versions.ts";

/**
 * Maps the `type` of a `Consequence` to the word that a plan shows for the object. For example, an object that Convoy
 * must recreate is shown as `Recreated`, although its diff says `Changed`. If several types apply to an object, the
 * first in this list wins.
 */
const EFFECTS = { Reject: "Rejected", Delete: "Deleted", Recreate: "Recreated", Keep: "Kept" } as const;

/**
 * An object and its change. Releases that change the object in the same way share one `PlannedObject`. A plan's totals,
 * such as "3 deletions", count it once for each entry of `releases`.
 */
export interface PlannedObject extends Scoped {
  /** Unset if the whole Release is rejected. */
  object: PlanObject & { file?: string } | undefined;
  /**
   * Tells apart the objects of one diff that have equal kinds, namespaces and names: the first has 0, the second has 1.
   * Such duplicates occur when two files each define an Application named `web`, for example.
   */
  namesake: number;
  change: PlanDiff["objects"][number]["change"] | typeof EFFECTS[keyof typeof EFFECTS];
  messages: string[];
  /** The object's diff. Unset if only the Release's `consequences` mention the object, and no diff does. */
  diff: SelectedText | undefined;
}

/** One object's diff, as a report shows it. */
export interface SelectedText {
  text: string;
  /** Describes the changes of version labels, such as `helm.sh/chart`, that are left out of `text`. */
  labels: string | undefined;
  /** Set if `text` is incomplete. It names the limit, and how to see the rest. */
  truncation: string | undefined;
}

/** One object in one Release. */
interface Occurrence extends Pick<PlannedObject, "object" | "namesake" | "change" | "messages" | "diff"> {
  release: PlannedRelease;
  key: string;
}

/**
 * Lists the objects that the report affects, each with its change and its diff.
 * @param withLabels whether the diffs include the changes of version labels, such as `helm.sh/chart`
 */
export function listPlannedObjects(report: PlanReport, withLabels: boolean): PlannedObject[] {
  const texts = report.diffs.map((diff) => selectText(report, diff, withLabels));
  const repeats = describeRepeats(report);
  const rename = createRenamer(report);
  const occurrences = report.releases.flatMap((release): Occurrence[] => {
    const { diff: index = -1, consequences } = release;
    const effects = Object.keys(EFFECTS).flatMap((type) => consequences.filter((one) => one.type === type));
    const objects = report.diffs[index]?.objects ?? [];
    const keys = new Set(effects.length > 0 ? objects.map(getKey) : []);
    const unmatched = Map.groupBy(effects, ({ object }) => object ? findKey(object, keys) : "");
    const explain = (found: Consequence[] = []): string[] => found.flatMap((one) => one.message ?? []).map(rename);
    const seen = new Map<string, number>();
    const changed = objects.map((object, position): Occurrence => {
      const key = getKey(object);
      const [found, namesake] = [unmatched.get(key), seen.get(key) ?? 0];
      unmatched.delete(key);
      seen.set(key, namesake + 1);
      return {
        release,
        key: `${index} ${position}`,
        object,
        namesake,
        change: found ? readEffect(found) : object.change,
        messages: [...explain(found), ...repeats.get(object) ?? []],
        diff: texts[index],
      };
    });
    const others = [...unmatched].flatMap(([key, all]) =>
      (key ? [all] : all.map((one) => [one])).map((found): Occurrence => (
        {
          release,
          key,
          object: found[0]!.object,
          namesake: 0,
          change: readEffect(found),
          messages: explain(found),
          diff: undefined,
        }
      ))
    );
    return [...changed, ...others];
  });
  const describe = createScoper(report);
  const groups = Map.groupBy(occurrences, ({ key, change, messages }) => [key, change, ...messages].join("\n"));
  return [...groups.values()].map((group) => {
    const { object, namesake, change, messages, diff } = group[0]!;
    return { object, namesake, change, messages, diff, ...describe(group.map(({ release }) => toMember(release))) };
  });
}

function getKey(object: PlanObject): string {
  return `${object.group} ${formatObjectRef(object)}`;
}

/**
 * Returns the key that a diff uses for the object of a `Consequence`. `keys` has the keys of the diff's objects. A
 * `Consequence` always names the namespace, but the diff omits it if the manifest does, so both forms are tried.
 */
function findKey(object: PlanObject, keys: ReadonlySet<string>): string {
  return [getKey(object), getKey({ ...object, namespace: "" })].find((key) => keys.has(key)) ?? getKey(object);
}

function readEffect([first]: Consequence[]): PlannedObject["change"] {
  return EFFECTS[first!.type as keyof typeof EFFECTS];
}

/**
 * Chooses between a diff's full text and its brief text, which omits changes of version labels. If one of the two is
 * truncated, it prefers the other. If both are complete, `withLabels` selects the full text.
 */
function selectText(report: PlanReport, diff: PlanDiff, withLabels: boolean): SelectedText {
  const brief = diff.truncated || (!withLabels && !diff.brief?.truncated) ? diff.brief : undefined;
  const { text, truncated } = brief ?? diff;
  return {
    text,
    labels: brief?.labels && describeVersionLabels(brief.labels),
    truncation: truncated ? describeTruncation(report, diff, text) : undefined,
  };
}

/**
 * Returns a note for each object whose change occurs more than `MAX_UNFOLDED` times in the report's diffs. The note
 * says how many objects have that change, so that a reviewer can read one and skip the rest.
 */
function describeRepeats({ diffs, releases }: PlanReport): Map<PlanObject, string[]> {
  const byDiff = Map.groupBy(releases, ({ diff }) => diff);
  const parts = diffs.flatMap(({ objects, sections = [] }, index) =>
    sections.map(({ object, digest }) => ({ object: objects[object]!, digest, count: byDiff.get(index)?.length ?? 0 }))
  );
  const groups = [...Map.groupBy(parts, ({ digest }) => digest).values()].filter(({ length }) => length > MAX_UNFOLDED);
  return new Map(groups.flatMap((group) => {
    const count = formatCount(group.reduce((sum, part) => sum + part.count, 0), "object");
    return group.map(({ object }) => [object, [`${count} have this change, apart from names and checksums`]]);
  }));
}
