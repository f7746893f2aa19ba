/** The arguments and flags with which a command selects ReleaseSets, their steps and their revisions. @module */
import type { Command } from "commander";
import { HISTORY_GAP_AFTER, RELEASE_SETS, RELEASES, type ReleaseSet } from "../../shared/api/mod.ts";
import {
  describeRevision,
  describeWaitingLimit,
  FINAL_STEP_NAME,
  findRevisions,
  findStep,
} from "../../shared/api/state/mod.ts";
import type { KubeClient, Resource } from "../../shared/kube/client/mod.ts";
import { formatSet } from "../../shared/relations/mod.ts";
import { UsageError } from "../common/output.ts";
import type { Selection } from "../common/targets.ts";
import { resolveSetCommit } from "../wait/commit.ts";

export interface StepOptions {
  step?: string;
}

/** The kinds of a command that takes Releases or ReleaseSets. */
export const RELEASES_OR_SETS: readonly Resource[] = [RELEASES, RELEASE_SETS];

/** @param purpose continues "step of a ReleaseSet" */
export function addStepOption(command: Command, purpose: string, fallback = "all steps"): Command {
  return command.option(
    "--step <step>",
    `step of a ReleaseSet ${purpose}: a number, a name, or ${FINAL_STEP_NAME} for the remaining clusters (default: ${fallback})`,
  );
}

/** Returns the kind of the selected objects. @throws UsageError if they differ, or if `--step` does not fit */
export function getSelectedKind({ resource, named }: Selection, { step }: StepOptions = {}): string {
  const [kind = resource.kind, other] = new Set(named.map((target) => target.resource.kind));
  if (other) throw new UsageError(`Cannot select a ${kind} together with a ${other}: run one command for each kind`);
  if (step === "") throw new UsageError("Cannot use an empty --step: it takes the number or the name of a step");
  if (step !== undefined && kind !== RELEASE_SETS.kind) {
    throw new UsageError(`Cannot use --step with a ${kind}: select releaseset/NAME`);
  }
  return kind;
}

/** @throws UsageError */
export function selectsSets(selection: Selection, options: StepOptions = {}): boolean {
  return getSelectedKind(selection, options) === RELEASE_SETS.kind;
}

/** Returns the number of the step that `--step` names. @throws Error if the set has none */
export function resolveStep(set: ReleaseSet, { step }: StepOptions): number | undefined {
  const found = step === undefined ? undefined : findStep(set, step);
  if (typeof found === "string") throw new Error(`${formatSet(set)} ${found}`);
  return found;
}

/** Returns the ID of the revision that `--revision` names, if the set lists one. @throws Error if it lists several */
export async function findOnlyRevision(client: KubeClient, set: ReleaseSet, text: string): Promise<string | undefined> {
  // The status of an earlier version lists no revisions.
  if (text === set.status?.revision) return text;
  const found = findRevisions(set, await resolveSetCommit(client, set, text));
  if (found.length <= 1) return found[0]?.revision;
  const lines = found.map(({ revision, createdAt }) => `\n  ${describeRevision(set, revision)}, from ${createdAt}`);
  throw new Error(`${formatSet(set)} has several revisions with ${text}. Pass one of these IDs:${lines.join("")}`);
}

export function unknownRevision(set: ReleaseSet, text: string): Error {
  const restored = set.metadata.annotations?.[HISTORY_GAP_AFTER] === undefined
    ? ""
    : ". The set was restored from a backup, and lacks the revisions between the backup and the restore. To get one back, " +
      "set it as the GitRepository's spec.ref.commit or as the chart's version, which deploys it to the first step";
  return new Error(
    `${formatSet(set)} has no revision "${text}". --revision takes an ID, a commit of at least 7 digits or a version ` +
      `that "convoy history releaseset/${set.metadata.name}" or "convoy status" lists${
        describeWaitingLimit(set)
      }${restored}`,
  );
}
