/** Turns the previews of objects into consequences. No part of a live object or of a dry run's result leaves this module. @module */
import { formatList } from "../../../shared/base/format/mod.ts";
import { checkOwnership, typingErrors } from "../../../shared/cluster/apply/mod.ts";
import { createRedactor, type Redact } from "../../../shared/masking/mod.ts";
import { isKubeMessage, type KubeMessage, StatusError, type Unstructured } from "../../../shared/kube/client/mod.ts";
import type { EntryKey } from "../../../shared/status/inventory/mod.ts";
import type { Uses } from "../../../shared/release/context.ts";
import { findLive, isTransient } from "../../../shared/release/changes/live.ts";
import type { ObjectPreview } from "../../../shared/release/preview/object_preview.ts";
import type { Findings } from "./findings.ts";
import { findEditedParameter } from "./new_rules.ts";
import { findCustomKinds } from "../../../shared/release/desired/mod.ts";
import type { PlannedPeers } from "./planned_peers.ts";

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

/** What the change does to the cluster before, or together with, the request that failed. */
interface Surroundings {
  peers: PlannedPeers;
  /** Lists the objects that any Release on the cluster adds, edits or removes. */
  listEdits(): readonly Unstructured[];
  /** The objects that this Release deletes. */
  deleted: readonly EntryKey[];
}

/** The messages of kube-apiserver, and the kinds that can make it accept such a request. */
const REMEDIES: readonly [message: KubeMessage, kind: RegExp][] = [
  ["NeedsRole", /^(Cluster)?Role(Binding)?$/],
  ["FromAdmission", /AdmissionPolicy|WebhookConfiguration$|^(Cluster)?Policy|^Namespace$/],
  ["NamesQuota", /^(ResourceQuota|LimitRange)$/],
  ["LimitRangeViolated", /^LimitRange$/],
  ["PodSecurityViolated", /^Namespace$/],
  ["NamesServiceAccount", /^ServiceAccount$/],
  ["NamesClass", /^(Priority|Runtime|Storage)Class$/],
  ["NamesGrant", /^Grant$/],
];

export async function reportPreviews(ctx: ReportContext, previews: readonly ObjectPreview[]): Promise<void> {
  const { findings, peers, release } = ctx;
  const deleted = previews.filter(({ effect }) => effect === "Delete").map(({ key }) => key);
  for (const preview of previews) {
    const { key, effect, note } = preview;
    if (preview.error || preview.cause) await reportFailure(ctx, preview, deleted);
    else if (effect === "Delete") findings.add("Delete", key);
    else if (effect === "HandOver" && release.spec.pruneHandover !== "Wait" && peers.findRival(key)) {
      findings.addGap(
        "Limitation",
        key,
        "it moves to another Release, and may be deleted first because spec.pruneHandover is None",
      );
    } else if (effect === "Keep" || effect === "HandOver") findings.add("Keep", key, preview.reason);
    else if (effect === "Recreate" && await ctx.isApproximate(key)) {
      findings.addGap(
        "Limitation",
        key,
        "it may be deleted and recreated, depending on Secret data or generated values",
      );
    } else if (effect === "Recreate") findings.add("Recreate", key, "an immutable field changes");
    else if (note) findings.add("Note", key, note);
  }
  const unknown = deleted.length > 0 ? peers.listUnknown() : [];
  if (unknown.length > 0) {
    findings.addGap(
      "Limitation",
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
  if (missing) return findings.addGap("Limitation", key, missing);
  const message = await redactFailure(ctx, preview);
  if (isOutage(preview)) return findings.addGap("Unavailable", key, message);
  const dependsOnContent = cause !== "Conflict" && cause !== "Unserved";
  const doubt = findRemedy(preview, around) ?? await findEditedParameter(ctx, preview, ctx.listEdits()) ??
    (dependsOnContent && await ctx.isApproximate(key)
      ? "it has placeholders for Secret data or generated values"
      : undefined);
  if (doubt) findings.addGap("Limitation", key, `the dry run fails, but ${doubt}: ${message}`);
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

/** Whether the cluster could not answer, so that a later attempt may have another result. */
function isOutage({ cause }: ObjectPreview): boolean {
  if (!(cause instanceof StatusError)) return cause === undefined;
  // Server-Side Apply reports a field of the wrong type as an internal error.
  return isTransient(cause) && !typingErrors(cause.cause instanceof StatusError ? cause.cause : cause);
}

/** Returns why any dry run of the object uses another schema than the rollout, if it does. */
function explainNewSchema(
  { group, kind }: EntryKey,
  { listEdits }: Pick<Surroundings, "listEdits">,
): string | undefined {
  const crd = group.includes(".") && findCustomKinds(listEdits()).get(`${group}/${kind}`);
  return crd ? `no dry run is possible before the change has applied CustomResourceDefinition ${crd.name}` : undefined;
}

/** Returns why the object cannot have a dry run, if that is the cause of the failure. */
function explainMissingDryRun({ key, cause }: ObjectPreview, around: Surroundings): string | undefined {
  if (cause instanceof StatusError && cause.code === 404 && cause.status.details?.kind === "namespaces") {
    const isCreated = around.peers.createsNamespace(key.namespace) ||
      around.listEdits().some(({ kind, metadata }) => kind === "Namespace" && metadata.name === key.namespace);
    if (isCreated) return `no dry run is possible before the change has created namespace ${key.namespace}`;
  }
  if (cause instanceof StatusError && isKubeMessage(cause.message, "DryRunUnsupported")) {
    return "an admission webhook does not support dry runs";
  }
  return cause === "Conflict" ? undefined : explainNewSchema(key, around);
}

/** Returns how another part of the change may resolve the rejection, if one may. */
function findRemedy(
  { key, cause, owner }: ObjectPreview,
  { peers, listEdits, deleted }: Surroundings,
): string | undefined {
  if (cause === "Conflict") {
    return owner && peers.mayRelease(owner, key) ? `the change also affects Release ${owner}` : undefined;
  }
  const isMissing = cause === "Unserved" || (cause instanceof StatusError && cause.code === 404);
  const [unknown] = isMissing ? peers.listUnknown() : [];
  if (unknown) return `the objects of Release ${unknown} are unknown`;
  if (!(cause instanceof StatusError)) return undefined;
  const { message } = cause;
  if (isKubeMessage(message, "PossibleConflict") && deleted.some(({ kind }) => kind === key.kind)) {
    return `the change also deletes a ${key.kind}`;
  }
  const kinds = REMEDIES.find(([type]) => isKubeMessage(message, type))?.[1];
  const isSelf = ({ kind, metadata }: Unstructured) => kind === key.kind && metadata.name === key.name;
  const isNear = ({ kind, metadata }: Unstructured) =>
    (kind === "Namespace" ? metadata.name : metadata.namespace ?? key.namespace) === key.namespace;
  const remedy = listEdits().find((object) => kinds?.test(object.kind) && isNear(object) && !isSelf(object));
  return remedy && `the change also affects ${remedy.kind} ${remedy.metadata.name}`;
}
