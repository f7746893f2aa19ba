/** The annotations and labels of Helm, Flux and Argo CD that affect applies and drift. See docs/reference/annotations.md. @module */
import type { Release } from "../../../api/mod.ts";
import type { Unstructured } from "../../../kube/client/mod.ts";
import type { Redact } from "../../../masking/mod.ts";
import { ownFields } from "./manager.ts";

const FLUX_SSA = "kustomize.toolkit.fluxcd.io/ssa";
const FLUX_RECONCILE = "kustomize.toolkit.fluxcd.io/reconcile";
const FLUX_DRIFT = "helm.toolkit.fluxcd.io/driftDetection";
const ARGO_SYNC = "argocd.argoproj.io/sync-options";

/** Flux reads its settings from both annotations and labels. */
const SECTIONS = ["annotations", "labels"] as const;
type Section = typeof SECTIONS[number];

const EXCLUSIONS = [[FLUX_SSA, "Ignore"], [FLUX_RECONCILE, "disabled"]] as const;

/** Describes the annotation or label that prevents an object from being applied. */
export interface Skip {
  /** `Excluded` and `CreateOnly` come from the manifest, `Paused` from the live object. */
  reason: "Excluded" | "CreateOnly" | "Paused";
  /** The annotation or label, as `key: value`. */
  marker: string;
}

/** Returns the marker that forbids writing the object, if any. `live` is undefined if the object does not exist. */
export function findSkipMarker(manifest: Unstructured, live?: Unstructured): Skip | undefined {
  const excluded = EXCLUSIONS.find(([key, value]) => hasMarker(manifest, key, value));
  if (excluded) return { reason: "Excluded", marker: excluded.join(": ") };
  if (!live) return undefined;
  if (hasMarker(manifest, FLUX_SSA, "IfNotPresent")) {
    return { reason: "CreateOnly", marker: `${FLUX_SSA}: IfNotPresent` };
  }
  const paused = EXCLUSIONS.find(([key, value]) =>
    hasLiveMarker(live, key, value) && !(key === FLUX_RECONCILE && hasMarker(manifest, key, "enabled"))
  );
  return paused && { reason: "Paused", marker: paused.join(": ") };
}

/** Returns the manifest with the annotation that prevents its updates or, with `Ignore`, all writes. */
export function withSkipMarker(manifest: Unstructured, value: "IfNotPresent" | "Ignore"): Unstructured {
  const { metadata } = manifest;
  return { ...manifest, metadata: { ...metadata, annotations: { ...metadata.annotations, [FLUX_SSA]: value } } };
}

/** Whether changes to the live object are neither reported nor corrected. */
export function ignoresDrift(manifest: Unstructured, live?: Unstructured): boolean {
  return findSkipMarker(manifest, live) !== undefined || hasMarker(manifest, FLUX_DRIFT, "disabled") ||
    live !== undefined && hasLiveMarker(live, FLUX_DRIFT, "disabled");
}

/** Whether the manifest describes only part of the object, so that other tools must keep their fields. */
export function sharesObject(manifest: Unstructured, live: Unstructured): boolean {
  const options = syncOptions(manifest);
  return hasMarker(manifest, FLUX_SSA, "Merge") || hasLiveMarker(live, FLUX_SSA, "Merge") ||
    options.includes("ClientSideApplyMigration=false") ||
    options.includes("ServerSideApply=true") && options.includes("Validate=false");
}

/**
 * Whether unknown fields are dropped with a warning instead of failing the apply. The sync option `Validate=false`
 * allows that. A converted Release also allows it if Argo CD or Flux may use a client-side apply for the object.
 */
export function allowsUnknownFields(manifest: Unstructured, { spec: { convertedFrom: origin } }: Release): boolean {
  const options = syncOptions(manifest);
  if (options.includes("Validate=false")) return true;
  if (origin?.tool !== "ArgoCD") return origin?.kind === "HelmRelease" && !origin.serverSideApply;
  return origin.serverSideApply ? options.includes("ServerSideApply=false") : !options.includes("ServerSideApply=true");
}

/** The valid values of each marker. A misspelled value protects nothing, so it causes a warning. */
const VALID_VALUES: Readonly<Record<string, readonly string[]>> = {
  [FLUX_SSA]: ["Override", "Merge", "IfNotPresent", "Ignore"],
  [FLUX_RECONCILE]: ["enabled", "disabled"],
  [FLUX_DRIFT]: ["enabled", "disabled"],
  "kustomize.toolkit.fluxcd.io/force": ["enabled", "disabled"],
  "kustomize.toolkit.fluxcd.io/prune": ["enabled", "disabled"],
  "helm.sh/resource-policy": ["keep"],
};

/** Maps annotations that have no effect in Convoy to the supported alternative. */
const UNSUPPORTED: Readonly<Record<string, string>> = {
  "argocd.argoproj.io/ignore-healthcheck": "use spec.healthRules",
  "argocd.argoproj.io/ignore-restart-policy": "use spec.healthRules",
  "argocd.argoproj.io/ignore-resource-updates": "use spec.drift.ignore",
  "fluxcd.io/ignore": `use ${FLUX_RECONCILE}: disabled`,
};

/** Argo CD sync options that Convoy honors or that match its default behavior. */
const SUPPORTED_OPTIONS: readonly RegExp[] = [
  /^(Prune|Delete)=(true|false|confirm)$/,
  /^(Force|Validate|PruneLast|SkipDryRunOnMissingResource|ClientSideApplyMigration|ApplyOutOfSyncOnly)=(true|false)$/,
  /^(ServerSideApply|FailOnSharedResource|RespectIgnoreDifferences)=true$/,
  /^(Replace=false|PrunePropagationPolicy=background)$/,
];

const OPTION_HINTS: ReadonlyMap<string, string> = new Map([
  ["Replace=true", "the object is applied, not replaced"],
  ["ServerSideApply=false", "the object is applied server-side"],
  ["CreateNamespace=true", "use spec.createNamespace"],
]);

/** Describes each annotation or label on the object that Convoy recognizes but does not support. */
export function unsupportedAnnotations(object: Unstructured, mask: Redact = (text) => text): string[] {
  const found: string[] = [];
  for (const [key, values] of Object.entries(VALID_VALUES)) {
    const isSet = SECTIONS.some((section) => readMarker(object, section, key) !== "");
    if (isSet && !values.some((value) => hasMarker(object, key, value))) {
      found.push(`${key} has an unknown value (expected ${values.join(" or ")})`);
    }
  }
  for (const [key, hint] of Object.entries(UNSUPPORTED)) {
    if (!["", "false"].includes(readMarker(object, "annotations", key))) {
      found.push(`${key} is not supported (${hint})`);
    }
  }
  for (const option of syncOptions(object)) {
    if (SUPPORTED_OPTIONS.some((pattern) => pattern.test(option))) continue;
    const hint = OPTION_HINTS.get(option);
    found.push(`${ARGO_SYNC}: ${hint ? option : mask(option)} is not supported (${hint ?? "it has no effect"})`);
  }
  return found;
}

function hasMarker(object: Unstructured, key: string, value: string): boolean {
  return sectionsWith(object, key, value).length > 0;
}

/** Finds a marker on the live object. One that Convoy applied is ignored, so that a new manifest can remove it. */
function hasLiveMarker(live: Unstructured, key: string, value: string): boolean {
  return sectionsWith(live, key, value).some((s) => !ownFields(live)?.has(["f:metadata", `f:${s}`, `f:${key}`]));
}

function sectionsWith(object: Unstructured, key: string, value: string): Section[] {
  return SECTIONS.filter((section) => readMarker(object, section, key).toLowerCase() === value.toLowerCase());
}

function syncOptions(object: Unstructured): string[] {
  return readMarker(object, "annotations", ARGO_SYNC).split(",").map((option) => option.trim()).filter(Boolean);
}

function readMarker({ metadata }: Unstructured, section: Section, key: string): string {
  return String(metadata[section]?.[key] ?? "").trim();
}
