/** Predicts the outcome of {@link ./apply.ts applyObject}, including creation and recreation. @module */
import { unlessRejected } from "../../../base/errors/mod.ts";
import type { Release } from "../../../api/mod.ts";
import { parseJson, stringifyJson } from "../../../base/json/mod.ts";
import { isKubeMessage, type Resource, StatusError, type Unstructured } from "../../../kube/client/mod.ts";
import type { Target } from "../../target/mod.ts";
import { findSkipMarker } from "../common/annotations.ts";
import { type ApplyOptions, type ApplyOutcome, findObstacle } from "../apply.ts";
import { copyLeaves, findOverwrittenLeaves } from "../ownership/attribution.ts";
import { withIgnoredChanges } from "../preserve/ignored_changes.ts";
import { dryRunApply, predictTakeover } from "./dry_run.ts";
import { explainRejection, parseTypingErrors } from "../common/errors.ts";
import {
  checkRecreation,
  createTrialCopy,
  immutableFields,
  isRecreationFutile,
  type Recreation,
  withLiveFields,
} from "../write/recreate.ts";
import { keepIrreversibleFields } from "../write/irreversible.ts";
import { getLive, objectKey, type RequestOptions } from "../write/requests.ts";
import { createObject } from "../write/write.ts";

export type ApplyPreview =
  /**
   * `immutable` lists the immutable fields that force a recreation. The names come from the cluster's error.
   * `changesIgnored` is set if the apply would write an ignored field, because its ignore rule has `applyChanges`.
   */
  | ApplyOutcome & { immutable?: string[] | undefined; changesIgnored?: true }
  /** The target rejects reverting another manager's change, such as an expanded claim. `object` has the manifest's values. */
  | { kind: "irreversible"; live: Unstructured; object: Unstructured; rejection: StatusError };

type PreviewOptions =
  & Pick<ApplyOptions, "impersonate" | "signal" | "manifests" | "past" | "findChange">
  & Pick<RequestOptions, "onWarning">
  & {
    /**
     * Skips the dry run of a new object. Set it if the same rollout changes the CRD of the object's kind, because the
     * cluster would validate the object against the old schema.
     */
    skipsValidation?: boolean;
    /**
     * If set, the preview of a new object returns the server's dry-run result, and throws if the server rejects the
     * object. By default, the preview ignores errors that the rollout may resolve, such as a missing namespace.
     */
    isStrict?: boolean;
  };

/**
 * Returns what an apply would do, using only reads and dry runs. The result can have `kind: "changed"` even if no field
 * differs, so callers must compare its `object` with its `live`. If the Release only observes, or waits to take over
 * another Release's objects (`status.overwrites`), this predicts the result of taking over the object.
 * @throws StatusError if the apply would fail, TransportError or TargetError if the cluster is unreachable
 */
export async function previewApply(
  target: Target,
  resource: Resource,
  desired: Unstructured,
  release: Release,
  { skipsValidation, isStrict = false, findChange, ...options }: PreviewOptions = {},
): Promise<ApplyPreview> {
  const skipped = findSkipMarker(desired);
  if (skipped) return { kind: "unchanged", object: desired, adopted: false, skipped };
  const apply: Recreation = { target, resource, desired, release, options };
  try {
    const live = await getLive(target, resource, objectKey(desired), options.signal, options.impersonate);
    if (live) {
      const preview = findObstacle(desired, live, release) ?? await previewUpdate(apply, live);
      if (preview.kind !== "changed") return preview;
      const edited = await withIgnoredChanges(live, desired, release, target, findChange, preview.object);
      return edited ? { ...preview, object: edited, changesIgnored: true } : preview;
    }
    if (isStrict) return { kind: "created", object: await dryRunCreation(apply), adopted: false };
    if (!skipsValidation) await validateCreation(apply);
    return { kind: "created", object: desired, adopted: false };
  } catch (error) {
    throw error instanceof StatusError ? explainRejection(unwrap(error), desired) : error;
  }
}

function dryRunCreation({ target, resource, desired, release, options }: Recreation): Promise<Unstructured> {
  return createObject({ target, resource, release, options: { ...options, dryRun: true } }, desired);
}

/** Only an invalid object counts. Other errors may end when the rollout has created a namespace, a role or a webhook. */
async function validateCreation(apply: Recreation): Promise<void> {
  try {
    await dryRunCreation(apply);
  } catch (error) {
    if (!(error instanceof StatusError)) throw error;
    // An object that is pruned may still hold the address or port.
    if (parseTypingErrors(error) || (error.code === 422 && !isKubeMessage(error.message, "AlreadyAllocated"))) {
      throw error;
    }
  }
}

async function previewUpdate(apply: Recreation, live: Unstructured): Promise<ApplyPreview> {
  const { target, resource, desired, release, options } = apply;
  const predict = release.status?.observedSince || release.status?.overwrites ? predictTakeover : dryRunApply;
  const update = async (manifest: Unstructured): Promise<Unstructured> =>
    (await predict(target, resource, manifest, release, { ...options, live }))?.result ?? manifest;
  const changed = { kind: "changed", live, adopted: false } as const;
  try {
    return { ...changed, object: await update(desired) };
  } catch (thrown) {
    if (!(thrown instanceof StatusError)) throw thrown;
    const rejection = unwrap(thrown);
    const marked = await keepIrreversibleFields(apply, live, rejection, update);
    if (marked) return { ...changed, object: await update(marked) };
    const fields = immutableFields(rejection);
    if (fields && await isRecreationFutile(apply, live, fields)) {
      return { ...changed, object: await update(withLiveFields(desired, live, fields)) };
    }
    const failure = !fields ? rejection : await checkRecreation(apply, live, rejection, fields).then(
      () => undefined,
      (error) => error,
    );
    if (!failure) {
      const object = await predictReplacement(apply, live);
      return { ...changed, kind: "created", recreated: true, immutable: fields, object };
    }
    const leaves = rejection.code === 422 ? findOverwrittenLeaves(live, desired, thrown) : [];
    if (leaves.length === 0 || !(failure instanceof StatusError)) throw failure;
    // The rest of the manifest can depend on these fields, as a Pod template does on the selector.
    const rest = await unlessRejected(StatusError, update(copyLeaves(desired, live, leaves)));
    if (!rest) throw failure;
    return { kind: "irreversible", live, object: copyLeaves(rest, desired, leaves), rejection: failure };
  }
}

/** Returns the new object with the server's defaults. Its generated labels keep the old UID, since the new one is unknown. */
async function predictReplacement(apply: Recreation, live: Unstructured): Promise<Unstructured> {
  const trial = await createTrialCopy(apply, live);
  if (!trial) return apply.desired;
  const { name, uid } = trial.metadata;
  const text = stringifyJson(trial).replaceAll(`"${name}"`, `"${live.metadata.name}"`);
  return parseJson(uid ? text.replaceAll(uid, live.metadata.uid ?? uid) : text) as unknown as Unstructured;
}

/** Returns the server's own error, whose causes the explained one may have shortened. */
function unwrap(error: StatusError): StatusError {
  return error.cause instanceof StatusError ? error.cause : error;
}
