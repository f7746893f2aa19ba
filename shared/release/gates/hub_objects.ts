/** Finds the hub objects that exceed `spec.hub.scope`. The API server decides everything else. @module */
import {
  getClusterRef,
  goesToHub,
  GROUP,
  isHubOnly,
  type Release,
  RELEASE_SCOPE_KINDS,
  releaseSpec,
} from "../../api/mod.ts";
import { equalJson } from "../../base/json/mod.ts";
import { resolveObjectNamespace } from "../../cluster/apply/mod.ts";
import type { Unstructured } from "../../kube/client/mod.ts";
import { getGroupVersionKind, isHook, isPrerequisite } from "../../render/pipeline/mod.ts";
import { formatObjectRef } from "../../status/inventory/mod.ts";

/**
 * Returns the message for each object that the Release may not apply to the hub.
 *
 * @param hasGrant whether a Grant limits the Release on its cluster
 */
export function findOutOfScope(
  objects: readonly Unstructured[],
  release: Release,
  hasGrant: boolean,
): Map<Unstructured, string> {
  const refusals = new Map<Unstructured, string>();
  for (const object of objects) {
    const { group, kind } = getGroupVersionKind(object);
    if (!goesToHub(release, group)) continue;
    const namespace = resolveObjectNamespace(object, release, { namespaced: true });
    const denied = isHook(object) || isPrerequisite(object)
      ? "an object that is applied to Convoy's own API server cannot be a hook or be in a chart's crds/"
      : checkMaxDelete(object, release) ?? checkScope(object, namespace, release, hasGrant);
    if (!denied) continue;
    const name = formatObjectRef({ group, kind, namespace: "", ...object.metadata });
    refusals.set(object, `Cannot apply ${name}: ${denied}`);
  }
  return refusals;
}

function isRelease(object: Unstructured): boolean {
  return object.kind === "Release" && getGroupVersionKind(object).group === GROUP;
}

/**
 * Rejects a rendered Release that sets another `spec.hub.maxDelete` than the Release that applies it. The limit
 * protects against a bad commit, so a commit must not be able to raise it.
 */
function checkMaxDelete(object: Unstructured, { spec }: Release): string | undefined {
  const max = isRelease(object) ? (object as Partial<Release>).spec?.hub?.maxDelete : undefined;
  return !max || max === spec.hub!.maxDelete
    ? undefined
    : "spec.hub.maxDelete must be omitted or equal the value in the parent Release; to change the limit, edit the parent with kubectl";
}

function checkScope(object: Unstructured, namespace: string, parent: Release, hasGrant: boolean): string | undefined {
  if (parent.spec.hub!.scope === "Fleet") return undefined;
  const { group, kind } = getGroupVersionKind(object);
  const excess = !RELEASE_SCOPE_KINDS.has(`${group}/${kind}`)
    ? `the kind ${kind}`
    : namespace !== parent.metadata.namespace
    ? "another namespace"
    : kind === "Secret" && object.type === "kubernetes.io/service-account-token"
    ? "a ServiceAccount token"
    : isRelease(object)
    ? findExcess(object, parent, hasGrant)
    : undefined;
  return excess &&
    `spec.hub.scope is Release, which does not allow ${excess}. Correct the manifest, or set the scope to Fleet`;
}

/** Describes how a Release would have more permissions than its parent. */
function findExcess(object: Unstructured, parent: Release, hasGrant: boolean): string | undefined {
  const { cluster, hub, serviceAccountName, render, createNamespace } = (object as Partial<Release>).spec ?? {};
  const parsed = releaseSpec.pick({ cluster: true, hub: true }).safeParse({ cluster, hub });
  if (!parsed.success) return `an invalid spec.${parsed.error.issues[0]!.path.join(".")}`;
  const child = { ...parent, spec: { ...parent.spec, hub: undefined, ...parsed.data } };
  const { spec } = parent;
  if (child.spec.hub?.scope === "Fleet") return "a wider spec.hub.scope";
  if (child.spec.hub && child.spec.hub.serviceAccountName !== spec.hub!.serviceAccountName) {
    return "another spec.hub.serviceAccountName";
  }
  if (isHubOnly(child)) return createNamespace ? "spec.createNamespace in the hub" : undefined;
  if (isHubOnly(parent) || !equalJson(getClusterRef(child), getClusterRef(parent))) return "another spec.cluster";
  if (!hasGrant && !spec.serviceAccountName) return undefined;
  if (serviceAccountName !== spec.serviceAccountName) return "another spec.serviceAccountName, or none";
  // The target namespace is the namespace of the ServiceAccount, and selects the Grant.
  return render?.targetNamespace === spec.render.targetNamespace ? undefined : "another spec.render.targetNamespace";
}
