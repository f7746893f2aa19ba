/** Describes `status.remediation` for conditions, the CLI, the web UI and notifications. @module */
import type { ReleaseStatus } from "../kinds/release_status.ts";
import type { Release } from "../kinds/types.ts";
import { describeImages, findChangedImages } from "./input_revisions.ts";

export type Remediation = NonNullable<ReleaseStatus["remediation"]>;
export type RollbackReason = "RollingBack" | "RolledBack" | "RollbackFailed";
type Side = Pick<Remediation, "renderRef" | "revision">;

/** The prefix and 12 digits, which `convoy diff` accepts. */
const SHORT_NAME_LENGTH = 19;

/** Returns the state of the automatic rollback and its cause, or undefined if there is none. */
export function describeRollback(
  status: ReleaseStatus,
): { reason: RollbackReason; message: string } | undefined {
  const { remediation, history } = status;
  if (!remediation?.rollback) return undefined;
  const { rollback: { renderRef }, retries, reason, message } = remediation;
  const [failed, to] = describeSides(status, nameFailedSide(status), nameSide(status, remediation.rollback));
  const last = history?.at(-1);
  const result = last?.renderRef === renderRef ? last.result : "Progressing";
  const cause = `${failed} failed${retries > 0 ? ` ${retries + 1} times` : ""} (${reason}: ${message})`;
  if (result === "Progressing") return { reason: "RollingBack", message: `Rolling back to ${to}, because ${cause}` };
  return result === "Succeeded" || result === "Suspended"
    ? { reason: "RolledBack", message: `Rolled back to ${to}, because ${cause}` }
    : { reason: "RollbackFailed", message: `${cause}, and so did the rollback to ${to} (${result}: ${last?.message})` };
}

/** `remediation.revision` moves on with each commit that has the same objects, but their rollout keeps its name. */
function nameFailedSide(status: ReleaseStatus): Side {
  return nameSide(status, status.remediation!);
}

function nameSide({ history }: ReleaseStatus, { renderRef, revision }: Side): Side {
  const entry = history?.findLast((one) => one.renderRef === renderRef);
  return { renderRef, revision: (entry?.changedBy ?? entry)?.revision ?? revision };
}

/** Names two Renders by what differs: their revisions, their values commits, their images, or else their own names. */
function describeSides({ history = [], renders = [] }: ReleaseStatus, ...sides: [Side, Side]): string[] {
  const rows = [...renders, ...history];
  const found = sides.map(({ renderRef }) => rows.findLast((row) => row.renderRef === renderRef));
  const values = found.map((row) => row?.valuesRevision);
  const images = found.map((row, i) => describeImages(findChangedImages(found[1 - i]?.images, row?.images)));
  if (sides[0].revision !== sides[1].revision) {
    return sides.map(({ revision }, i) => images[i] ? `${revision} with ${images[i]}` : revision);
  }
  return sides.map(({ revision, renderRef }, i) =>
    values[0] && values[1] && values[0] !== values[1]
      ? `${revision} with values ${values[i]}`
      : images[i]
      ? `${revision} with ${images[i]}`
      : `Render ${renderRef.slice(0, SHORT_NAME_LENGTH)} of ${revision}`
  );
}

/** Summarizes what `spec.remediation` has done and will do next. Returns undefined if no rollout has failed. */
export function describeRemediation({ spec, status = {} }: Release): string | undefined {
  if (!status.remediation) return undefined;
  const { retries, nextRetryAt, rollbackAt, rollback } = status.remediation;
  const { revision } = nameFailedSide(status);
  const { retries: limit = 0, rollback: rollsBack } = spec.remediation ?? {};
  const ofLimit = limit < 0 ? "" : ` of ${limit}`;
  if (rollback) {
    const [failed, to] = describeSides(status, nameFailedSide(status), nameSide(status, rollback));
    return `Returned to ${to} after ${failed} failed. A new revision or a sync ends this automatic rollback`;
  }
  if (nextRetryAt) {
    const number = status.interruptedBy === "Remediation" ? retries : retries + 1;
    return `Retry ${number}${ofLimit} of ${revision} is due at ${nextRetryAt}`;
  }
  if (rollbackAt) return `The rollback of ${revision} is due at ${rollbackAt}`;
  if (status.history?.at(-1)?.result === "Progressing") {
    return retries > 0 ? `Retry ${retries}${ofLimit} of ${revision} is running` : undefined;
  }
  return `No retries of ${revision} are left${
    rollsBack ? ", and there is no earlier successful Render to return to" : ""
  }`;
}
