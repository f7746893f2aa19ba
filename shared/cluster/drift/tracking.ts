/** Reads the metadata with which tools track their objects, and excludes it from a comparison. @module */
import { OWNER_ANNOTATION, OWNER_LABEL, type Release } from "../../api/mod.ts";
import { getField } from "../../base/json_fields/mod.ts";
import type { Unstructured } from "../../kube/client/mod.ts";

/** The metadata by which Convoy, Flux, Argo CD, Helm and kubectl track an object. */
const TRACKING = {
  labels: [
    OWNER_LABEL,
    "kustomize.toolkit.fluxcd.io/name",
    "kustomize.toolkit.fluxcd.io/namespace",
    "helm.toolkit.fluxcd.io/name",
    "helm.toolkit.fluxcd.io/namespace",
    "argocd.argoproj.io/instance",
  ],
  annotations: [
    OWNER_ANNOTATION,
    "argocd.argoproj.io/tracking-id",
    "argocd.argoproj.io/installation-id",
    "meta.helm.sh/release-name",
    "meta.helm.sh/release-namespace",
    "kubectl.kubernetes.io/last-applied-configuration",
    // Kustomize's buildMetadata, which a Flux Kustomization can turn on.
    "config.kubernetes.io/origin",
    "alpha.config.kubernetes.io/transformations",
  ],
};
const INSTANCE_LABEL = "app.kubernetes.io/instance";
const MANAGED_BY_LABEL = "app.kubernetes.io/managed-by";
export const FLUX_FORCE = "kustomize.toolkit.fluxcd.io/force";

/**
 * Returns a copy of `result` in which the tracking labels and annotations are replaced with those of `live`, so that a
 * comparison of the two objects shows no difference in them.
 */
export function withLiveTracking(result: Unstructured, live: Unstructured, release?: Release): Unstructured {
  const { convertedFrom, render } = release?.spec ?? {};
  // Flux keeps `force` in the Kustomization's spec. A converted Release expresses it as an annotation on each object,
  // which the objects that Flux applied lack. Skip that annotation, or it would show as a difference.
  const isForced = convertedFrom?.force || render?.commonAnnotations?.[FLUX_FORCE] !== undefined;
  const metadata = { ...result.metadata };
  const keys = {
    labels: [
      ...TRACKING.labels,
      ...findOverwrittenLabels(live),
      ...findInstanceLabel(live, release),
      ...[result, live].every(hasKustomizeVersion) ? [MANAGED_BY_LABEL] : [],
    ],
    annotations: [...TRACKING.annotations, ...isForced ? [FLUX_FORCE] : []],
  };
  for (const section of ["labels", "annotations"] as const) {
    const entries = [
      ...Object.entries(metadata[section] ?? {}).filter(([key]) => !keys[section].includes(key)),
      ...Object.entries(live.metadata[section] ?? {}).filter(([key]) => keys[section].includes(key)),
    ];
    if (entries.length > 0) metadata[section] = Object.fromEntries(entries);
    else delete metadata[section];
  }
  return { ...result, metadata };
}

/**
 * Says who deployed a live object, for a Release that was converted from an Argo CD or Flux application.
 * - `own`: the tool deployed it for that same application.
 * - `other`: another application or Release deployed it.
 * - `none`: nothing shows who deployed it.
 *
 * Some objects have no tracking metadata, such as a CRD under Argo CD. They are `own` if the tool is one of their field
 * managers.
 */
export function findToolOwnership(live: Unstructured, release: Release): "own" | "other" | "none" {
  const { labels = {}, annotations = {}, managedFields = [] } = live.metadata;
  const { convertedFrom, render: { argocd } } = release.spec;
  if ((labels[OWNER_LABEL] ?? release.metadata.uid) !== release.metadata.uid) return "other";
  if (!convertedFrom) return "none";
  const { tool, kind, namespace, name, trackingLabel = INSTANCE_LABEL } = convertedFrom;
  const controller = tool === "ArgoCD" ? "argocd" : kind === "HelmRelease" ? "helm" : "kustomize";
  const isWritten = managedFields.some(({ manager }) => manager?.startsWith(`${controller}-`));
  if (tool === "ArgoCD") {
    const own = argocd?.application ?? name;
    const id = annotations["argocd.argoproj.io/tracking-id"]?.split(":")[0];
    if (id !== undefined) return id === own ? "own" : "other";
    // Helm charts also set Argo CD's default tracking label, `app.kubernetes.io/instance`, so trust that label only if
    // Argo CD has written the object. The label holds at most the first 63 characters of the Application's name.
    const label = isWritten || trackingLabel !== INSTANCE_LABEL ? labels[trackingLabel] : undefined;
    if (label !== undefined) return label === own.slice(0, 63).replace(/[^a-z0-9]+$/, "") ? "own" : "other";
  } else {
    const [owner, place] = ["name", "namespace"].map((key) => labels[`${controller}.toolkit.fluxcd.io/${key}`]);
    if (owner !== undefined) return owner === name && place === namespace ? "own" : "other";
  }
  if (isWritten) return "own";
  return managedFields.some(({ manager = "" }) => /^(argocd|helm|kustomize)-/.test(manager)) ? "other" : "none";
}

/**
 * Checks whether Argo CD's custom tracking label (`application.instanceLabelKey`) names this Release's Application,
 * possibly in shortened form. If so, returns the label's key.
 */
function findInstanceLabel({ metadata }: Unstructured, release: Release | undefined): string[] {
  const key = release?.spec.convertedFrom?.trackingLabel;
  const value = key && metadata.labels?.[key];
  return value && release.spec.render.argocd?.application.startsWith(value) ? [key] : [];
}

/**
 * Returns the keys of the labels that a tool has overwritten on a live object. Regardless of the manifest, Helm sets
 * `app.kubernetes.io/managed-by`, and Argo CD sets `app.kubernetes.io/instance`.
 */
function findOverwrittenLabels({ metadata: { labels, annotations, managedFields = [] } }: Unstructured): string[] {
  const isHelm = labels?.[MANAGED_BY_LABEL] === "Helm" && annotations?.["meta.helm.sh/release-name"] !== undefined;
  const isArgo = managedFields.some((entry) =>
    entry.manager?.startsWith("argocd-") &&
    getField(entry.fieldsV1, "f:metadata", "f:labels", `f:${INSTANCE_LABEL}`) !== undefined
  );
  return [...isHelm ? [MANAGED_BY_LABEL] : [], ...isArgo ? [INSTANCE_LABEL] : []];
}

/**
 * Whether the object has the label that Kustomize adds for `buildMetadata: [managedByLabel]`. The label contains
 * Kustomize's version, which differs between tools.
 */
function hasKustomizeVersion({ metadata }: Unstructured): boolean {
  return /^kustomize-v\d/.test(metadata.labels?.[MANAGED_BY_LABEL] ?? "");
}
