/** Selects the Releases that may read edits which their own prediction, if they have one, has not seen. @module */
import { isHubOnly, type Release } from "../../../shared/api/mod.ts";
import type { ClusterEdits } from "../predict/types.ts";
import type { PlanSides } from "./plan_sides.ts";
import { Memo } from "./memo.ts";
import { getSubjectRelease, type Subject } from "./types.ts";
import { mayRead } from "../predict/cluster_reads.ts";

/** The edits of the planned Releases at one location. */
export interface LocatedEdits extends ClusterEdits {
  location: string;
  isIdentified: boolean;
}

export interface Reader {
  subject: Subject;
  edits: ClusterEdits;
}

/** @param planned the keys of the Releases that have a prediction */
export function selectReaders(
  view: PlanSides,
  subjects: readonly Subject[],
  planned: ReadonlySet<string>,
  located: readonly LocatedEdits[],
): Reader[] {
  const known = new Map(subjects.map((subject) => [subject.key, subject]));
  for (const [key, release] of view.objects<Release>("live", "Release")) {
    if (!known.has(key)) known.set(key, { key, base: release, merged: release, edits: [], holds: [] });
  }
  const combined = new Memo<ClusterEdits>();
  return [...known.values()].flatMap((subject) => {
    const release = getSubjectRelease(subject);
    // A Cluster without a version has never been reached.
    if (!subject.merged || isHubOnly(release) || !view.cluster("live", release)?.status?.version) return [];
    const location = view.locate(release);
    const isPlanned = planned.has(subject.key);
    const isIdentified = view.isIdentified(release);
    const edits = combined.get(`${isPlanned} ${location}`, [], () =>
      // A Cluster without an ID may point to any cluster.
      combine(located.filter((one) => one.location === location ? !isPlanned : !isIdentified || !one.isIdentified)));
    const isReader = isPlanned ? edits.objects.length > 0 : mayRead(release, edits);
    return isReader ? [{ subject, edits }] : [];
  });
}

function combine(all: readonly ClusterEdits[]): ClusterEdits {
  return {
    objects: all.flatMap(({ objects }) => objects),
    added: [...new Set(all.flatMap(({ added }) => added))],
    removed: [...new Set(all.flatMap(({ removed }) => removed))],
  };
}
