/** Annotations and labels that forbid or allow a deletion. @module */
import type { Release } from "../../api/mod.ts";
import type { KubeObject } from "../../kube/client/mod.ts";
import type { DeletionCause } from "./types.ts";

/** `Disabled` protects an object from deletion. `Enabled` overrides the keep markers of other tools. */
export const PRUNE_ANNOTATION = "convoy.kumodo.io/prune";

/** `Enabled` allows deleting an object although that destroys stored data. */
const DELETE_DATA_ANNOTATION = "convoy.kumodo.io/delete-data";

/** Returns the remediation hint for a deletion that would destroy data. */
export function deleteDataHint(cause: DeletionCause): string {
  // The Release orphans the object, so an annotation would come too late.
  if (cause === "uninstall") return "deleting it with kubectl permanently destroys the data";
  const subject = cause === "recreate" ? "the manifest" : "it";
  return `to delete it and permanently destroy the data, annotate ${subject} ${DELETE_DATA_ANNOTATION}=Enabled`;
}

interface KeepMarker {
  key: string;
  value: RegExp;
  /** The deletion causes that the marker protects against. Defaults to all. */
  causes?: readonly DeletionCause[];
  alsoLabel?: true;
}

const KEEP_MARKERS: readonly KeepMarker[] = [
  // `confirm` requires an approval in Argo CD, which cannot be given here.
  { key: "argocd.argoproj.io/sync-options", value: /(^|,)\s*Prune=(false|confirm)\s*(,|$)/i, causes: ["prune"] },
  { key: "argocd.argoproj.io/sync-options", value: /(^|,)\s*Delete=(false|confirm)\s*(,|$)/i, causes: ["uninstall"] },
  { key: "helm.sh/resource-policy", value: /^keep$/i },
  { key: "kustomize.toolkit.fluxcd.io/prune", value: /^disabled$/i, causes: ["prune", "uninstall"], alsoLabel: true },
  { key: "kustomize.toolkit.fluxcd.io/reconcile", value: /^disabled$/i, alsoLabel: true },
  { key: "kustomize.toolkit.fluxcd.io/ssa", value: /^ignore$/i, alsoLabel: true },
];

type Marked = Pick<KubeObject, "metadata"> | undefined;

/** Describes the marker that protects the object, for example `annotated helm.sh/resource-policy: keep`. */
export function findKeepMarker(object: Marked, cause: DeletionCause): string | undefined {
  const { annotations, labels } = object?.metadata ?? {};
  const own = annotations?.[PRUNE_ANNOTATION];
  // Deleting is the default, so a misspelled value was meant to protect the object.
  if (own !== undefined) {
    if (isEnabled(own)) return undefined;
    return describe("annotated", PRUNE_ANNOTATION, /^disabled$/i, own) ??
      `annotated ${PRUNE_ANNOTATION} with a value other than Enabled`;
  }
  for (const { key, value, causes, alsoLabel } of KEEP_MARKERS) {
    if (causes && !causes.includes(cause)) continue;
    const marker = describe("annotated", key, value, annotations?.[key]) ??
      (alsoLabel && describe("labeled", key, value, labels?.[key]));
    if (marker) return marker;
  }
  return undefined;
}

/**
 * Describes the annotation or label that protects the object from deletion, if any. If the Release replaces an Argo CD
 * Application, a CRD is protected from pruning and uninstalling by default, because Argo CD does not delete CRDs
 * either.
 */
export function findKeepReason(object: KubeObject, cause: DeletionCause, { spec }: Release): string | undefined {
  const isKept = spec.render.argocd && object.kind === "CustomResourceDefinition" &&
    (cause === "prune" || cause === "uninstall") && object.metadata.annotations?.[PRUNE_ANNOTATION] === undefined;
  return isKept ? "a CustomResourceDefinition, which Argo CD does not delete either" : findKeepMarker(object, cause);
}

export function allowsDataLoss(object: Marked): boolean {
  return isEnabled(object?.metadata.annotations?.[DELETE_DATA_ANNOTATION]);
}

function isEnabled(value: unknown): boolean {
  return trim(value).toLowerCase() === "enabled";
}

/** Converts a marker value to a trimmed string. A manifest that the server rejected can contain other types. */
function trim(value: unknown): string {
  return String(value ?? "").trim();
}

/** Describes a marker whose value matches. Shows only the match, because the rest could come from a Secret. */
function describe(verb: string, key: string, pattern: RegExp, value: unknown): string | undefined {
  const match = pattern.exec(trim(value))?.[0];
  return match && `${verb} ${key}: ${match.replace(/[,\s]/g, "")}`;
}
