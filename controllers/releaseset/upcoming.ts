/** Tells the waiting Releases and the set's readers what each step is going to change. @module */
import { type Release, type ReleaseSet, SET_NEXT, type StepStatus } from "../../shared/api/mod.ts";
import { formatStepRevision, type StepRevision } from "../../shared/api/state/mod.ts";
import type { Fleet } from "./fleet.ts";
import { releaseName } from "../../shared/releaseset/names.ts";
import type { ObservedMember } from "../../shared/releaseset/members/members.ts";
import type { Plan } from "../../shared/releaseset/steps/mod.ts";

const MAX_NAMES = 20;

/** A Release, compared with the revision that it gets next. */
interface Upcoming extends StepRevision {
  member: ObservedMember;
  /** Whether the rollout has stopped to wait, or another Release waits for a later step. Only then is a preview made. */
  waits: boolean;
}

export interface PendingInstall extends Upcoming {
  name: string;
}

function listUpcoming(fleet: Fleet, plan: Plan): Upcoming[] {
  return [...plan.assignments].flatMap(([cluster, { step, revision, next = revision, isStepRunning }]) => {
    const { state } = plan.progress.steps[step - 1]!;
    // The deletions of two sets can each wait for what the other renders in a later step.
    const isNeeded = plan.reason !== "Progressing" || fleet.removal.delete.length > 0 ||
      fleet.hasUnsuppliedReader(cluster);
    const waits = state === "Pending" ? isNeeded : !isStepRunning || next !== revision;
    return fleet.find(next, cluster)!.members.map((member) => ({ member, revision: next, step, waits }));
  });
}

/** Lists the Releases whose annotation `SET_NEXT` must change. */
export function listAnnouncements(fleet: Fleet, plan: Plan): [Release, string | null][] {
  return listUpcoming(fleet, plan).flatMap(({ member, waits, ...next }): [Release, string | null][] => {
    const { live, current, content } = member;
    const stored = live?.metadata.annotations?.[SET_NEXT] || null;
    const value = current || !content ? null : waits ? formatStepRevision(next) : stored;
    return live && value !== stored ? [[live, value]] : [];
  });
}

/** Lists the Releases that the next revisions of the steps create. */
export function listPendingInstalls({ metadata }: ReleaseSet, fleet: Fleet, plan: Plan): PendingInstall[] {
  return listUpcoming(fleet, plan).filter(({ member }) => !member.live && !member.current).map((upcoming) => ({
    ...upcoming,
    name: releaseName(metadata.name, upcoming.member.cluster, upcoming.member.item),
  }));
}

/** Returns the step's Releases that lack its own revision. `pending` does not show them while a newer one is coming. */
function findOutdated(fleet: Fleet, own: readonly [string, { revision: string }][]): Pick<StepStatus, "outdated"> {
  const names = own.flatMap(([cluster, { revision }]) => fleet.find(revision, cluster)!.members)
    .flatMap(({ live, current }) => live && !current ? [live.metadata.name] : []).sort();
  return names.length > 0 ? { outdated: { count: names.length, releases: names.slice(0, MAX_NAMES) } } : {};
}

/** Returns the steps with a count of the Releases that their next revision updates, installs and removes. */
export function addPendingChanges({ metadata, spec }: ReleaseSet, fleet: Fleet, plan: Plan): StepStatus[] {
  const byStep = Map.groupBy(plan.assignments, ([, { step }]) => step);
  const unmatched = Map.groupBy(spec.onUnmatch === "Delete" ? fleet.unmatched : [], ({ spec }) => spec.cluster.name);
  return plan.progress.steps.map(({ pending: _, outdated: _outdated, ...stored }) => {
    const own = byStep.get(stored.step) ?? [];
    const status = { ...stored, ...stored.revision && findOutdated(fleet, own) };
    const revision = own[0]?.[1].next ?? stored.revision ?? own[0]?.[1].revision ?? "";
    const members = own.flatMap(([cluster, own]) => fleet.find(own.next ?? own.revision, cluster)!.members);
    const desired = new Set(members.map(({ live }) => live));
    const updates = members.filter(({ live, current }) => live && !current).length;
    const installed = members.filter(({ live, current }) => !live && !current)
      .map(({ cluster, item }) => releaseName(metadata.name, cluster, item));
    const removed = own.flatMap(([cluster]) => unmatched.get(cluster) ?? []).filter((release) => !desired.has(release))
      .map(({ metadata }) => metadata.name).sort();
    if (updates + installed.length + removed.length === 0) return status;
    const pending = {
      revision,
      updates,
      installs: installed.length,
      removals: removed.length,
      ...(installed.length > 0 && { installed: installed.slice(0, MAX_NAMES) }),
      ...(removed.length > 0 && { removed: removed.slice(0, MAX_NAMES) }),
    };
    return { ...status, pending };
  });
}
