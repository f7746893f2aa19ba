/** Excludes from a comparison the metadata with which tools track their objects. @module */
import { OWNER_ANNOTATION, OWNER_LABEL } from "../../api/mod.ts";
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
  ],
};
const INSTANCE_LABEL = "app.kubernetes.io/instance";
const MANAGED_BY_LABEL = "app.kubernetes.io/managed-by";

/** Returns `result` with the tracking metadata of `live`. */
export function withLiveTracking(result: Unstructured, live: Unstructured): Unstructured {
  const metadata = { ...result.metadata };
  const keys = { ...TRACKING, labels: [...TRACKING.labels, ...findOverwrittenLabels(live)] };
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

/** Returns the standard labels that Helm or Argo CD has set, whatever the manifest specifies. */
function findOverwrittenLabels({ metadata: { labels, annotations, managedFields = [] } }: Unstructured): string[] {
  const isHelm = labels?.[MANAGED_BY_LABEL] === "Helm" && annotations?.["meta.helm.sh/release-name"] !== undefined;
  const isArgo = managedFields.some((entry) =>
    entry.manager?.startsWith("argocd-") &&
    getField(entry.fieldsV1, "f:metadata", "f:labels", `f:${INSTANCE_LABEL}`) !== undefined
  );
  return [...isHelm ? [MANAGED_BY_LABEL] : [], ...isArgo ? [INSTANCE_LABEL] : []];
}
