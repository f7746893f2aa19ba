/** Checks the contents of a Namespace or a CustomResourceDefinition, which Kubernetes deletes with it. @module */
import { API_SERVICES } from "../../api/mod.ts";
import { apiVersionOf, keyOf, type Unstructured } from "../../kube/client/mod.ts";
import { getOwner } from "../target/mod.ts";
import { allowsDataLoss, findKeepMarker } from "./markers.ts";
import { formatObject, getGroupKind, holdsData, isStorage } from "./objects.ts";
import { type ClusterReader, unlessForbidden } from "./reader.ts";
import { checkStorage } from "./storage.ts";
import type { DeletionScope, Denial, RetainedObject } from "./types.ts";
import { getField, getItems } from "../../base/json_fields/mod.ts";

const CONCURRENT_LISTS = 4;

/** Namespaces that are never deleted. Without `kube-node-lease`, for example, Kubernetes considers all nodes lost. */
const SYSTEM_NAMESPACES: ReadonlySet<string> = new Set(["default", "kube-system", "kube-public", "kube-node-lease"]);

/** Objects that the platform creates in every namespace. */
const NAMESPACE_DEFAULTS: ReadonlySet<string> = new Set([
  "/ServiceAccount/default",
  "/ConfigMap/kube-root-ca.crt",
  "/ConfigMap/istio-ca-root-cert",
  "/ConfigMap/openshift-service-ca.crt",
]);

/** Runtime records that controllers create without an ownerReference. */
const RUNTIME_KINDS: ReadonlySet<string> = new Set(["/Endpoints", "coordination.k8s.io/Lease"]);

/**
 * Denies deleting a Namespace that the cluster needs or that contains anything worth keeping.
 *
 * @param deleteData also allows deleting its claims and unmanaged objects
 */
export async function checkNamespace(
  { metadata: { name, uid } }: Unstructured,
  deleteData: boolean,
  reader: ClusterReader,
  scope: DeletionScope,
): Promise<Denial | undefined> {
  const { createNamespace, render } = scope.release.spec;
  if (SYSTEM_NAMESPACES.has(name)) return { kind: "keep", reason: "it is a system namespace" };
  const disposable = scope.disposableNamespace?.name === name ? scope.disposableNamespace : undefined;
  if (createNamespace && render.targetNamespace === name && !disposable) {
    return { kind: "keep", reason: "it is managed by spec.createNamespace" };
  }
  const retained = checkRetained(scope, (key) => key.namespace === name);
  if (retained) return retained;

  const resources = (await reader.namespacedResources()).filter((r) => r.kind !== "Event" && !isMetrics(r.group));
  const contents: Unstructured[] = [];
  for (let i = 0; i < resources.length; i += CONCURRENT_LISTS) {
    const lists = resources.slice(i, i + CONCURRENT_LISTS).map((resource) => reader.list(resource, name));
    for (const list of await Promise.all(lists)) for (const object of list) contents.push(object);
  }
  const uids = new Set([uid, ...contents.map((object) => object.metadata.uid)]);
  for (const object of contents) {
    // An object without a UID is computed by an extension API server and not stored.
    if (!object.metadata.uid) continue;
    const owners = object.metadata.ownerReferences ?? [];
    // Skip a dependent whose owners are all in this namespace, because the loop checks the owners.
    if (!isStorage(object) && owners.length > 0 && owners.every((owner) => uids.has(owner.uid))) continue;
    const isExpendable = deleteData || isGenerated(object) ||
      (disposable !== undefined && !disposable.isOrphan(object));
    const volume = isExpendable && await checkStorage(object, true, reader, scope.cause);
    const denial = volume ? { ...volume, kind: "keep" as const } : checkCollateral(object, isExpendable, scope);
    if (denial && !await reader.isBeingDeleted(object)) return denial;
  }
  return await checkApiServices(reader);
}

/** Denies deleting a CustomResourceDefinition while there are objects of its kind that no Release is deleting. */
export async function checkCrd(
  crd: Unstructured,
  reader: ClusterReader,
  scope: DeletionScope,
): Promise<Denial | undefined> {
  const retained = checkRetained(
    scope,
    (key) => key.group === getField(crd, "spec", "group") && key.kind === getField(crd, "spec", "names", "kind"),
  );
  if (retained) return retained;
  const objects = await listCustomResources(crd, reader);
  if (!objects) return { kind: "hold", reason: "it serves no version, so its stored objects cannot be checked" };
  for (const object of objects) {
    const denial = checkCollateral(object, false, scope);
    if (denial && !await reader.isBeingDeleted(object)) return denial;
  }
  return undefined;
}

/** Lists the objects of a CustomResourceDefinition. Returns undefined if it serves no version. */
export async function listCustomResources(
  { spec }: Unstructured,
  reader: ClusterReader,
): Promise<Unstructured[] | undefined> {
  const served = getItems(spec, "versions").filter((version) => version.served);
  // The storage version needs no conversion webhook, which may have been deleted already.
  const version = served.find(({ storage }) => storage) ?? served[0];
  return version && await reader.list({
    group: String(getField(spec, "group")),
    version: String(version.name),
    plural: String(getField(spec, "names", "plural")),
    kind: String(getField(spec, "names", "kind")),
    namespaced: getField(spec, "scope") === "Namespaced",
  });
}

/** Checks one contained object. Keep markers and other Releases protect it even if it is `expendable`. */
function checkCollateral(object: Unstructured, expendable: boolean, scope: DeletionScope): Denial | undefined {
  const name = formatObject(object);
  const marker = findKeepMarker(object, scope.cause);
  if (marker) return keepFor(`${name}, ${marker},`);
  const isAlsoDeleted = scope.isAlsoDeleted?.(object);
  const release = getOwner(object)?.release;
  if (!isAlsoDeleted && release && release !== keyOf(scope.release)) return keepFor(`${name} of Release ${release}`);
  if (expendable || (isStorage(object) && allowsDataLoss(object))) return undefined;
  return isAlsoDeleted && !holdsData(object) ? undefined : keepFor(name);
}

function checkRetained(scope: DeletionScope, contains: (key: RetainedObject["key"]) => boolean): Denial | undefined {
  const found = scope.retained?.().find(({ key }) => contains(key));
  if (!found) return undefined;
  const { group, kind, ...metadata } = found.key;
  const name = formatObject({ apiVersion: apiVersionOf({ group, version: "v1" }), kind, metadata });
  return keepFor(found.release ? `${name} of Release ${found.release}` : name);
}

/** The kinds of an unavailable extension API server are missing from discovery, but their objects still exist. */
async function checkApiServices(reader: ClusterReader): Promise<Denial | undefined> {
  const unavailable = (await unlessForbidden(reader.list(API_SERVICES)))?.find((service) =>
    !isMetrics(service.metadata.name) &&
    getItems(service, "status", "conditions").some(({ type, status }) => type === "Available" && status !== "True")
  );
  return unavailable &&
    { kind: "hold", reason: `its contents cannot be checked while ${formatObject(unavailable)} is unavailable` };
}

function isGenerated(object: Unstructured): boolean {
  const groupKind = getGroupKind(object);
  const { name, annotations } = object.metadata;
  return RUNTIME_KINDS.has(groupKind) || NAMESPACE_DEFAULTS.has(`${groupKind}/${name}`) ||
    (groupKind === "/Secret" && annotations?.["kubernetes.io/service-account.name"] === "default");
}

function isMetrics(group: string): boolean {
  return group.endsWith("metrics.k8s.io");
}

function keepFor(collateral: string): Denial {
  return { kind: "keep", reason: `${collateral} would be deleted with it` };
}
