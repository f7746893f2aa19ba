/** Converts a status that an earlier version of Convoy wrote, so that its rollout continues. @module */
import { durationMs, type ReleaseSet, type StepStatus } from "../../../shared/api/mod.ts";
import { usesExpressions } from "../../../shared/api/releaseset/mod.ts";
import { rfc3339 } from "../../../shared/base/runtime/mod.ts";
import { sha256 } from "../../../shared/hub/mod.ts";
import {
  type DesiredRelease,
  findPin,
  pinMovingSources,
  type SourcePins,
} from "../../../shared/releaseset/resolve/mod.ts";
import { memberKey } from "../../../shared/releaseset/names.ts";
import type { Progress } from "../../../shared/releaseset/steps/mod.ts";
import type { CurrentInputs } from "./current_inputs.ts";

/** Gives a sequence number to each revision that lacks one. Earlier versions of Convoy did not number revisions. */
export function numberRevisions(progress: Progress): void {
  let last = 0;
  for (const revision of progress.revisions.toReversed()) last = revision.sequence ??= last + 1;
  progress.finishedSequence ??= progress.revisions.find(({ finishedAt }) => finishedAt)?.sequence;
}

/**
 * Whether a version of Convoy without stored revisions wrote the status, and did so for the current inputs. The rollout
 * then keeps its revision ID, so that existing approvals stay valid.
 */
export function continuesLegacyRollout({ spec, status }: ReleaseSet, inputs: CurrentInputs): boolean {
  if (status?.revision === undefined || status.revisions !== undefined) return false;
  if (!usesExpressions(spec)) return [inputs.sources.revision, inputs.sources.legacyRevision].includes(status.revision);
  const policy = spec.items && spec.onUnmatch === "Delete" ? spec.onUnmatch : "";
  return status.inputs?.digest === digestInputs(inputs) &&
    status.revision === sha256(inputs.resolved.revision + status.inputs.revision + policy).slice(0, 12);
}

/** Computes `status.inputs.digest`. */
export function digestInputs({ desired, sources }: CurrentInputs): string {
  const members = desired.map(({ cluster: { metadata: { name } }, item, content }) => {
    return { name, key: memberKey(name, item), text: `${item} ${digestContent(content, sources.pins)}` };
  }).sort((a, b) => (a.name === b.name ? a.key < b.key : a.name < b.name) ? -1 : 1);
  const digests = [...Map.groupBy(members, ({ name }) => name)]
    .map(([name, own]) => [name, own.map(({ text }) => text).join()]);
  return sha256(JSON.stringify(digests)).slice(0, 12);
}

/** Returns the digest that versions without stored revisions gave the Release, or undefined if it cannot be built. */
function digestContent(content: DesiredRelease["content"], pins: SourcePins): string | undefined {
  if (!("digest" in content)) return undefined;
  const pin = findPin(pins, content);
  if (!pin) return content.digest;
  return "message" in pin ? undefined : pinMovingSources(content, pin).digest;
}

/**
 * Converts the status of a rollout that an earlier version of Convoy started, and stores it in `progress` as the
 * progress of the newest revision. Returns for each step whether it had finished.
 */
export function convertLegacyRollout(set: ReleaseSet, progress: Progress, now: number): boolean[] {
  const { startedAt, finishedAt, steps = [] } = set.status!;
  progress.revisions[0]!.createdAt = startedAt ?? progress.revisions[0]!.createdAt;
  if (finishedAt) Object.assign(progress.revisions[0]!, { finishedAt, passedSteps: steps.length + 1 });
  progress.steps = convertLegacySteps(set, now);
  return [...steps.map((step) => step.finishedAt !== undefined), finishedAt !== undefined];
}

/** Converts the steps. Those that were finished or soaking keep their approval and their soak time. */
function convertLegacySteps({ spec, status }: ReleaseSet, now: number): StepStatus[] {
  const { revision, finishedAt, steps = [] } = status!;
  const final: StepStatus = { step: steps.length + 1, clusters: 0, updated: 0, state: "Pending", finishedAt };
  return [...steps, final].map((stored, i) => {
    if (stored.finishedAt === undefined && stored.state !== "Soaking") return stored;
    const soakMs = durationMs(spec.strategy.steps?.[i]?.soak ?? "0s");
    const leftMs = stored.finishedAt ? 0 : Date.parse(stored.soakEndsAt ?? "") - now;
    const soakedMs = Math.min(soakMs, Math.max(0, soakMs - leftMs)) || 0;
    return {
      ...stored,
      revision,
      trigger: "Promotion",
      ...(stored.approvedBy !== undefined && { approvedRevision: revision }),
      ...(soakMs > 0 && { soak: { startedAt: rfc3339(now - soakedMs), seconds: Math.floor(soakedMs / 1000) } }),
    };
  });
}
