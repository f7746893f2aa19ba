/** Reads where an object stands in the rollout of its Release, and in the promotion of its set. @module */
import { durationMs, type Release, type ReleaseSet, SET_ROLLOUT } from "../../shared/api/mod.ts";
import { findReleaseStep, parseStepRevision } from "../../shared/api/state/mod.ts";
import { isActionRunning } from "../../shared/release/common/mod.ts";
import type { EntryResult } from "./assess_entries.ts";
import { findSoakEnd, getSetKey, readSoak } from "./pods/soaks.ts";
import type { WorkloadState } from "./pods/tracker.ts";

export interface Standing extends
  Pick<
    WorkloadState,
    | "rollout"
    | "isNewRender"
    | "isSetMember"
    | "soakEndsAt"
    | "timeoutMs"
    | "cleanStart"
    | "isUnproven"
    | "isOnTrial"
    | "rolloutStartedAt"
    | "isRestarting"
  > {
  /** The new `pods.revision`. */
  revision: string | undefined;
  /** Whether that revision has yet to pass some step. */
  isPromoting: boolean;
  soak: ReturnType<typeof readSoak>;
}

export function readStanding(release: Release, set: ReleaseSet | undefined, { entry, current }: EntryResult): Standing {
  const { metadata, spec, status: { history = [] } = {} } = release;
  const last = history.at(-1);
  const isUnassessed = entry.assessedRenderRef !== entry.renderRef;
  const isNewRender = current && isUnassessed;
  const isRollingOut = last?.result === "Progressing" || spec.desiredState === "Suspended";
  const given = parseStepRevision(metadata.annotations?.[SET_ROLLOUT])?.revision;
  const revision = isNewRender ? given : entry.pods?.revision;
  const find = (id: string | undefined) => set?.status?.revisions?.find(({ revision }) => revision === id);
  const step = set && findReleaseStep(set, release);
  const passed = find(set?.status?.steps?.find((one) => one.step === step)?.passedRevision);
  const hasPassed = (id: string | undefined): boolean => (find(id)?.sequence ?? -1) <= (passed?.sequence ?? -1);
  // Otherwise, a later commit would inherit an untested change or its damage as the normal state.
  const isClean = history.at(-2)?.result === "Succeeded" && hasPassed(entry.pods?.revision);
  const isPromoting = find(given) !== undefined && !find(given)!.finishedAt;
  return {
    rollout: isNewRender || (current && isRollingOut) ? entry.renderRef : undefined,
    rolloutStartedAt: last && Date.parse(last.startedAt),
    isRestarting: ["Restart", "Resume"].includes(spec.lifecycle?.action ?? "") &&
      (spec.lifecycle!.id !== release.status?.lifecycle?.id || isActionRunning(release.status!)),
    isNewRender,
    isSetMember: getSetKey(release) !== undefined,
    soakEndsAt: findSoakEnd(set, release),
    soak: readSoak(set, release),
    timeoutMs: durationMs(spec.timeout),
    cleanStart: isUnassessed && isClean && last?.renderRef === entry.renderRef ? last.startedAt : undefined,
    isUnproven: !hasPassed(revision),
    revision,
    isPromoting,
    isOnTrial: (isPromoting || !hasPassed(revision)) && passed !== undefined && history.length > 1,
  };
}
