/**
 * Checks an object whose namespace does not exist yet, with dry runs in another namespace. Only the rejections that every
 * namespace would give count.
 * @module
 */
import { isKubeMessage, parseKubeMessage, StatusError, type Unstructured } from "../../../../shared/kube/client/mod.ts";
import { type CheckedPreview, isOutage, type ReportContext } from "./report_previews.ts";
import { findMissing, isProvided } from "./missing_objects.ts";
import { checkPodSecurity, dryRunPod, startsPods } from "./pods.ts";
import { previewCreation } from "./creations.ts";
import { findLive } from "../../../../shared/release/changes/live.ts";
import type { ObjectPreview } from "../../../../shared/release/preview/object_preview.ts";
import { goesToHub } from "../../../../shared/api/mod.ts";
import { unlessForbidden } from "../../../../shared/cluster/deletion/mod.ts";
import { unconfined } from "../../../../shared/cluster/target/mod.ts";

const SUBSTITUTE_NAMESPACE = "default";

export async function awaitsNamespace(ctx: ReportContext, preview: ObjectPreview): Promise<boolean> {
  const missing = findMissing(preview);
  return missing?.kind === "Namespace" && !goesToHub(ctx.release, preview.key.group) && await isProvided(ctx, missing);
}

/** Returns the result that replaces the failed preview of the manifest. */
export async function previewInNewNamespace(
  ctx: ReportContext,
  preview: ObjectPreview,
  manifest: Unstructured,
): Promise<CheckedPreview> {
  const { key } = preview;
  const moved = { ...manifest, metadata: { ...manifest.metadata, namespace: SUBSTITUTE_NAMESPACE } };
  const created = { ...await previewCreation(ctx, moved), key };
  if (await failsEverywhere(ctx, created)) return { ...created, isGlobal: true };
  const workload = { key, desired: created.desired ?? moved };
  if (startsPods(workload)) {
    const pod = await dryRunPod(ctx, key, workload.desired);
    if (await failsEverywhere(ctx, pod)) {
      return { ...pod, isGlobal: true, error: pod.error!.replace(` ${SUBSTITUTE_NAMESPACE}/`, ` ${key.namespace}/`) };
    }
    const violation = await checkPodSecurity(ctx, workload, pod.desired);
    if (violation) return violation;
  }
  if (created.error) return preview;
  return {
    ...created,
    warnings: created.warnings?.filter((text) =>
      !isKubeMessage(text, "PodSecurityWarning") && !isKubeMessage(text, "FromPolicy")
    ),
    limitation:
      `validation passes, but admission cannot be checked before the change has created namespace ${key.namespace}`,
  };
}

async function failsEverywhere(ctx: ReportContext, preview: CheckedPreview): Promise<boolean> {
  const { key, cause, templatePath } = preview;
  if (!(cause instanceof StatusError)) return false;
  if (isOutage(preview)) return true;
  if (isKubeMessage(cause.message, "FromAdmission")) return await isGlobalPolicy(ctx, cause.message);
  const missing = findMissing(preview);
  if (missing) return !await isProvided(ctx, missing);
  // The defaults of a LimitRange can make the resources of a Pod invalid.
  const isPod = templatePath !== undefined || key.kind === "Pod";
  if (isPod && cause.status.details?.causes?.every(({ field }) => field?.includes(".resources"))) return false;
  return cause.code === 400 || cause.code === 422;
}

/** Whether the denial is that of a policy that neither selects nor reads namespaces, and has no parameters. */
async function isGlobalPolicy({ target, signal }: ReportContext, message: string): Promise<boolean> {
  const [policy, binding] = parseKubeMessage(message, "PolicyDenied");
  if (!policy || !binding) return false;
  for (
    const [kind, name] of Object.entries({
      ValidatingAdmissionPolicy: policy,
      ValidatingAdmissionPolicyBinding: binding,
    })
  ) {
    const key = { group: "admissionregistration.k8s.io", kind, namespace: "", name };
    const found = await unlessForbidden(findLive({ target: unconfined(target), signal }, key));
    if (!found || /namespace(?!Selector":\{\})|paramRef/.test(JSON.stringify(found.live.spec))) return false;
  }
  return true;
}
