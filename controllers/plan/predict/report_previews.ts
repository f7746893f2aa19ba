/** Turns the previews of objects into consequences. No part of a live object or of a dry run's result leaves this module. @module */
import { formatList } from "../../../shared/base/format/mod.ts";
import { checkOwnership, typingErrors } from "../../../shared/cluster/apply/mod.ts";
import { createRedactor, type Redact } from "../../../shared/masking/mod.ts";
import { StatusError, type Unstructured } from "../../../shared/kube/client/mod.ts";
import type { EntryKey } from "../../../shared/status/inventory/mod.ts";
import type { Uses } from "../../../shared/release/context.ts";
import { findLive } from "../../../shared/release/changes/live.ts";
import type { ObjectPreview } from "../../../shared/release/preview/object_preview.ts";
import type { Findings } from "./findings.ts";
import { findEditedParameter } from "./new_rules.ts";
import { explainMissingDryRun, findRemedy, isOutage, type Surroundings } from "./rejections.ts";

export interface ReportContext extends Uses<"release" | "target" | "signal">, Omit<Surroundings, "deleted"> {
  findings: Findings;
  /** Redacts text about the Release's own objects. */
  mask: Redact;
  /** The objects whose names and fields a message may show. */
  shown: readonly Unstructured[];
  /** Like `shown`, at the base. */
  reviewed: readonly Unstructured[];
  /** Whether the requests may have had real values that the change must not learn. */
  hasHiddenValues: boolean;
  /** Whether the manifest in the dry run had a placeholder or a generated value. */
  isApproximate(key: EntryKey): Promise<boolean>;
}

export async function reportPreviews(ctx: ReportContext, previews: readonly ObjectPreview[]): Promise<void> {
  const { findings, peers, release } = ctx;
  const deleted = previews.filter(({ effect }) => effect === "Delete").map(({ key }) => key);
  for (const preview of previews) {
    const { key, effect, note } = preview;
    if (preview.error || preview.cause) await reportFailure(ctx, preview, deleted);
    else if (effect === "Delete") findings.add("Delete", key);
    else if (effect === "HandOver" && release.spec.pruneHandover !== "Wait" && peers.findRival(key)) {
      findings.addNotChecked(
        key,
        "it moves to another Release, and may be deleted first because spec.pruneHandover is None",
      );
    } else if (effect === "Keep" || effect === "HandOver") findings.add("Keep", key, preview.reason);
    else if (effect === "Recreate" && await ctx.isApproximate(key)) {
      findings.addNotChecked(key, "it may be deleted and recreated, depending on Secret data or generated values");
    } else if (effect === "Recreate") findings.add("Recreate", key, "an immutable field changes");
    else if (note) findings.add("Note", key, note);
  }
  const unknown = deleted.length > 0 ? peers.listUnknown() : [];
  if (unknown.length > 0) {
    findings.addNotChecked(
      undefined,
      `Release ${formatList(unknown)} cannot be rendered, and may take over deleted objects`,
    );
  }
}

async function reportFailure(ctx: ReportContext, preview: ObjectPreview, deleted: readonly EntryKey[]): Promise<void> {
  const { findings } = ctx;
  const { key, cause } = preview;
  const around = { ...ctx, deleted };
  const missing = explainMissingDryRun(preview, around);
  if (missing) return findings.addNotChecked(key, missing);
  const message = await redactFailure(ctx, preview);
  if (isOutage(preview)) return findings.addNotChecked(key, message, true);
  const dependsOnContent = cause !== "Conflict" && cause !== "Unserved";
  const doubt = findRemedy(preview, around) ?? await findEditedParameter(ctx, preview, ctx.listEdits()) ??
    (dependsOnContent && await ctx.isApproximate(key)
      ? "it has placeholders for Secret data or generated values"
      : undefined);
  if (doubt) findings.addNotChecked(key, `the dry run fails, but ${doubt}: ${message}`);
  else findings.add("Reject", key, message);
}

/**
 * A server can quote the live object. Only known words are kept if it quotes a structure, which includes the fields of
 * other managers, or if the change names an object that the Release does not manage. The words of the change do not
 * count as known, and are dropped before real values are masked. Otherwise the result would confirm a guess.
 */
async function redactFailure(ctx: ReportContext, { key, cause, error, note }: ObjectPreview): Promise<string> {
  const { release, mask, shown, reviewed, hasHiddenValues } = ctx;
  if (!(cause instanceof StatusError)) return error ?? note!;
  const found = await findLive(ctx, key).catch((error) =>
    error instanceof StatusError ? undefined : Promise.reject(error)
  );
  const isForeign = found !== undefined && checkOwnership(found.live, release) !== "own";
  if (!isForeign && !hasHiddenValues && !/\{\s*"?\w+"?:/.test(error!)) return mask(error!);
  const keepWords = (objects: readonly Unstructured[]) => createRedactor({ hasSecretInputs: true, objects })(error!);
  // A typing error quotes only the fields that the change has written.
  const isTyping = typingErrors(cause.cause instanceof StatusError ? cause.cause : cause);
  return isTyping ? keepWords(shown) : mask(keepWords(reviewed));
}
