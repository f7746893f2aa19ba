/** Assesses the health of one live object, and holds the table of built-in rules. @module */
import { asStrings, getField, getNumber, getString } from "../../base/json_fields/mod.ts";
import { isObject, type JsonObject, type JsonValue } from "../../base/json/mod.ts";
import { parseApiVersion } from "../../kube/client/mod.ts";
import { OWNER_LABEL } from "../target/mod.ts";
import { assessCustom, findPauseMarker, findProjectRule } from "./custom.ts";
import {
  assessApiService,
  assessCertificateSigningRequest,
  assessCustomResourceDefinition,
  assessFlowSchema,
  assessHorizontalPodAutoscaler,
  assessNamespace,
  assessNode,
  assessOtherBuiltIn,
  assessPodDisruptionBudget,
} from "./platform.ts";
import { lacksUpdateStatus, markOutdatedPods } from "./outdated_pods.ts";
import { assessCronJob, assessJob, assessPod } from "./pods.ts";
import { checkStaleStatus, healthy, progressing, selectFields, unknown } from "./helpers.ts";
import {
  assessIngress,
  assessPersistentVolume,
  assessPersistentVolumeClaim,
  assessService,
  assessVolumeAttachment,
} from "./storage_network.ts";
import { type Assessment, HEALTH_ANNOTATION, type HealthContext, type KindRule, MAX_MESSAGE_LENGTH } from "./types.ts";
import { assessDaemonSet, assessDeployment, assessReplicaSet, assessStatefulSet } from "./workloads.ts";
import { formatRuleSuffix, getRuleSuffix, HEALTH_PREFIXES } from "../../api/state/mod.ts";
import { assessPausedDeletion, assessRelease, assessReleaseSet, isIndependent } from "./children.ts";
import { isDeepStrictEqual } from "node:util";
import { isBlank } from "./generic.ts";

/** The API groups of Kubernetes itself. The group of a custom kind always contains a dot. */
const BUILT_IN_GROUP =
  /^[^.]*$|^(admissionregistration|certificates|coordination|discovery|events|(flowcontrol|internal)\.apiserver|networking|node|rbac\.authorization|resource|scheduling|storage)\.k8s\.io$/;

/** The rules for Kubernetes' own kinds and for the children of a Release, keyed by `group/Kind`. */
const BUILT_IN_RULES: ReadonlyMap<string, KindRule> = new Map<string, KindRule>([
  ["apps/Deployment", assessDeployment],
  ["apps/ReplicaSet", assessReplicaSet],
  ["apps/StatefulSet", assessStatefulSet],
  ["apps/DaemonSet", assessDaemonSet],
  ["/ReplicationController", assessReplicaSet],
  ["/Pod", assessPod],
  ["batch/Job", assessJob],
  ["batch/CronJob", assessCronJob],
  ["/PersistentVolumeClaim", assessPersistentVolumeClaim],
  ["/PersistentVolume", assessPersistentVolume],
  ["/Service", assessService],
  ["networking.k8s.io/Ingress", assessIngress],
  ["/Namespace", assessNamespace],
  ["apiextensions.k8s.io/CustomResourceDefinition", assessCustomResourceDefinition],
  ["apiregistration.k8s.io/APIService", assessApiService],
  ["autoscaling/HorizontalPodAutoscaler", assessHorizontalPodAutoscaler],
  ["policy/PodDisruptionBudget", assessPodDisruptionBudget],
  ["/Node", assessNode],
  ["storage.k8s.io/VolumeAttachment", assessVolumeAttachment],
  ["certificates.k8s.io/CertificateSigningRequest", assessCertificateSigningRequest],
  ["flowcontrol.apiserver.k8s.io/FlowSchema", assessFlowSchema],
  ["convoy.kumodo.io/Release", assessRelease],
  ["convoy.kumodo.io/ReleaseSet", assessReleaseSet],
]);

/** `HEALTH_PREFIXES.AwaitingOperator` names this period. */
const GRACE_MS = 10_000;
const GENERATION_PARENTS = ["status", "status.conditions.*", "status.*.*.conditions.*"];

export interface ObservedVersion {
  generation: number;
  status: JsonValue | undefined;
  /** The end of the grace period, in milliseconds on the monotonic clock, which makes clock skew irrelevant. */
  graceEndsAt: number;
}

/**
 * Assesses a live object, or returns Missing if it is undefined. Malformed fields are treated as unset, and the
 * function never throws.
 */
export function assess(live: object | undefined, ctx: HealthContext = {}): Assessment {
  if (!isObject(live)) return { state: "Missing", message: "not found on the cluster" };
  try {
    const result = evaluateRules(live, ctx);
    return { ...result, message: toSingleLine(result.message) };
  } catch (error) {
    return unknown(
      toSingleLine(`Cannot assess the object's health: ${error instanceof Error ? error.message : String(error)}`),
    );
  }
}

export function isIgnored(object: JsonObject): boolean {
  return getString(object, "metadata", "annotations", HEALTH_ANNOTATION).toLowerCase() === "ignore";
}

export function usesGenericRules(object: JsonObject): boolean {
  const { group } = parseApiVersion(getString(object, "apiVersion"));
  return !BUILT_IN_GROUP.test(group) && !BUILT_IN_RULES.has(`${group}/${getString(object, "kind")}`);
}

function evaluateRules(object: JsonObject, ctx: HealthContext): Assessment {
  if (getString(object, "metadata", "deletionTimestamp")) {
    const paused = assessPausedDeletion(object);
    if (paused) return paused;
    const names = asStrings(getField(object, "metadata", "finalizers"));
    return progressing(names.length ? `being deleted, waiting for finalizers: ${names.join(", ")}` : "being deleted");
  }
  if (isIgnored(object)) {
    return healthy(`${HEALTH_PREFIXES.Ignored}because ${HEALTH_ANNOTATION} is set to Ignore`);
  }
  if (isIndependent(object, ctx)) return healthy(`${HEALTH_PREFIXES.Ignored}because its parent does not depend on it`);
  const uid = getString(object, "metadata", "uid");
  // A Release that is in its own render would otherwise wait for its own rollout.
  if (uid && getString(object, "metadata", "labels", OWNER_LABEL) === uid) return healthy("it is this Release");
  const { group } = parseApiVersion(getString(object, "apiVersion"));
  const kind = getString(object, "kind");
  const groupKind = `${group}/${kind}`;
  const builtIn = BUILT_IN_RULES.get(groupKind) ?? (BUILT_IN_GROUP.test(group) ? assessOtherBuiltIn : undefined);
  const project = builtIn ? undefined : findProjectRule(groupKind);
  // A status from a previous generation must not be evaluated, even by a custom rule.
  const stale = checkStaleStatus(object, false);
  const result = !stale && ctx.rules?.covers(group, kind) ? ctx.rules.apply(group, kind, object) : undefined;
  if (result) return result;
  if (builtIn) {
    const assessment = stale ?? builtIn(object, ctx);
    if (assessment.state === "Healthy" && lacksUpdateStatus(object)) ctx.onPodsNeeded?.();
    return markOutdatedPods(object, assessment);
  }
  if (stale && !(project?.staleWhilePaused && findPauseMarker(object, project))) return nameRule(stale, "generic");
  return nameRule(markOutdatedPods(object, assessCustom(object, groupKind, project, ctx)), project?.name ?? "generic");
}

function nameRule(result: Assessment, rule: string): Assessment {
  const suffix = formatRuleSuffix(rule);
  return { ...result, message: toSingleLine(result.message, MAX_MESSAGE_LENGTH - suffix.length) + suffix };
}

function toSingleLine(text: string, maxLength = MAX_MESSAGE_LENGTH): string {
  const line = text.replace(/\s+/g, " ").trim();
  return line.length > maxLength ? `${line.slice(0, maxLength - 1)}…` : line;
}

/**
 * The grace period after a spec change, for operators that report no `observedGeneration`.
 * Starts the grace period if the generation changed but the status did not, and ends it when the status changes.
 * Returns undefined for an object that needs no grace period.
 * @param mayHaveChanged whether to assume a recent spec change if there is no previous version to compare with
 */
export function trackSpecChange(
  object: object | undefined,
  previous: ObservedVersion | undefined,
  mayHaveChanged: boolean,
  now: number,
): ObservedVersion | undefined {
  if (!isObject(object) || !usesGenericRules(object) || isIgnored(object) || reportsGeneration(object)) {
    return undefined;
  }
  const { status } = object;
  const generation = getNumber(object, "metadata", "generation") ?? 1;
  if (isBlank(status) || previous && !isDeepStrictEqual(previous.status, status)) {
    return { generation, status, graceEndsAt: 0 };
  }
  const hasChanged = previous ? generation > previous.generation : mayHaveChanged && generation > 1;
  return { generation, status, graceEndsAt: hasChanged ? now + GRACE_MS : previous?.graceEndsAt ?? 0 };
}

function reportsGeneration(object: JsonObject): boolean {
  const generation = getNumber(object, "metadata", "generation");
  return GENERATION_PARENTS.some((path) =>
    selectFields(object, `${path}.observedGeneration`).some(({ value }) =>
      value === generation || value === `${generation}`
    )
  );
}

/** Replaces a Healthy or Suspended result with Progressing during the grace period. */
export function applyGracePeriod(result: Assessment, version: ObservedVersion | undefined, now: number): Assessment {
  const after = version ? version.graceEndsAt - now : 0;
  if (after <= 0 || result.state !== "Healthy" && result.state !== "Suspended") return result;
  return { state: "Progressing", message: HEALTH_PREFIXES.AwaitingOperator + getRuleSuffix(result.message), after };
}
