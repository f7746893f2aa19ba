/** Finds the replica counts that an autoscaler controls. They keep their live value even if the manifest sets one. @module */
import type { Release } from "../../../api/mod.ts";
import { isObject } from "../../../base/json/mod.ts";
import { parseApiVersion, type Resource, StatusError, type Unstructured } from "../../../kube/client/mod.ts";
import { findKeepMarker } from "../../deletion/mod.ts";
import type { Pattern } from "../../drift/mod.ts";
import { type Target, unconfined } from "../../target/mod.ts";
import { resolveObjectNamespace } from "../common/desired.ts";
import { isOwnEntry, parseEntryFields, wasApplied } from "../common/manager.ts";
import { isScaled, REPLICAS_ANNOTATION } from "../overrides/overrides.ts";
import { checkOwnership } from "../ownership/owner.ts";
import { getField } from "../../../base/json_fields/mod.ts";

/** The kinds that configure an autoscaler, each with the field managers that write its replica counts. */
const AUTOSCALERS: readonly (Resource & { manager: RegExp })[] = [
  {
    group: "autoscaling",
    version: "v2",
    plural: "horizontalpodautoscalers",
    kind: "HorizontalPodAutoscaler",
    namespaced: true,
    manager: /^(kube-controller-manager|k3s)$/,
  },
  {
    group: "keda.sh",
    version: "v1alpha1",
    plural: "scaledobjects",
    kind: "ScaledObject",
    namespaced: true,
    manager: /^keda/,
  },
];
/** Other autoscalers are recognized only by the name of their field manager. */
const OTHER_AUTOSCALER = /(auto|down)scaler/i;

interface ReplicaCount {
  path: string[];
  managers: string[];
  /** Whether the manifest or the live object has 0 replicas. */
  involvesZero: boolean;
}

interface LookupOptions {
  signal?: AbortSignal | undefined;
  /** The Release's manifests. They replace its live autoscalers, which are updated and pruned after the workload. */
  manifests?: readonly Unstructured[] | undefined;
}

/**
 * Returns the paths of the manifest's replica counts that an autoscaler controls. It lists the namespace's autoscalers,
 * with the Cluster's credentials, only if another client has scaled the object.
 */
export async function findAutoscaledPaths(
  target: Pick<Target, "client">,
  release: Release,
  desired: Unstructured,
  live: Unstructured,
  options: LookupOptions,
): Promise<Pattern[]> {
  if (release.spec.desiredState === "Suspended" && isScaled({ ...parseApiVersion(live.apiVersion), kind: live.kind })) {
    return [];
  }
  const counts = findScaledCounts(desired, live);
  const writtenBy = (manager: RegExp) => counts.filter(({ managers }) => managers.some((name) => manager.test(name)));
  let found = writtenBy(OTHER_AUTOSCALER);
  for (const resource of AUTOSCALERS) {
    if (counts.length === 0 || found.length > 0 || !live.metadata.namespace) break;
    const all = await listAutoscalers(target, resource, release, live.metadata.namespace, options);
    const matching = all?.filter((autoscaler) => isScaleTarget(autoscaler, live));
    found = matching
      ? counts.filter(({ involvesZero }) => matching.some((autoscaler) => !involvesZero || scalesToZero(autoscaler)))
      : writtenBy(resource.manager);
  }
  return found.map(({ path }) => path.map((name) => ({ name })));
}

export function isAutoscaler({ group, kind }: { group?: string | undefined; kind: string }): boolean {
  return AUTOSCALERS.some((resource) => resource.group === group && resource.kind === kind);
}

/** Whether creating or deleting an autoscaler can change the result of applying `desired`. */
export function dependsOnAutoscalers(desired: Unstructured, live: Unstructured): boolean {
  return findScaledCounts(desired, live).length > 0;
}

/** Returns the manifest's replica counts that another client or a suspension has set. */
function findScaledCounts(desired: Unstructured, live: Unstructured): ReplicaCount[] {
  const entries = live.metadata.managedFields ?? [];
  const wasScaled = entries.some(({ subresource }) => subresource === "scale");
  const wasSuspended = live.metadata.annotations?.[REPLICAS_ANNOTATION] !== undefined;
  const hasCustomPath = !isScaled({ ...parseApiVersion(live.apiVersion), kind: live.kind });
  return numberPaths(desired.spec, ["spec"]).flatMap((path) => {
    const manifest = getField(desired, ...path);
    const current = getField(live, ...path);
    if (typeof current !== "number" || manifest === current && !wasScaled) return [];
    const owners = entries.filter((entry) => parseEntryFields(entry)?.has(path.map((name) => `f:${name}`)));
    // A CRD can put the count anywhere in the spec. Scaling to 0 records no owner, because a Scale omits that value.
    const isCount = path.join() === "spec,replicas" || owners.some(({ subresource }) => subresource === "scale") ||
      hasCustomPath && !wasScaled && current === 0 && owners.length === 0;
    if (!isCount || owners.length === 1 && isOwnEntry(owners[0]!) && !wasSuspended) return [];
    const involvesZero = manifest === 0 || current === 0 && !wasSuspended;
    return [{ path, managers: owners.map(({ manager = "" }) => manager), involvesZero }];
  });
}

function numberPaths(value: unknown, path: string[]): string[][] {
  if (typeof value === "number") return [path];
  return isObject(value) ? Object.entries(value).flatMap(([key, child]) => numberPaths(child, [...path, key])) : [];
}

/** Returns undefined if the kind is not served or may not be listed. */
async function listAutoscalers(
  target: Pick<Target, "client" | "unconfined">,
  resource: Resource,
  release: Release,
  namespace: string,
  { signal, manifests }: LookupOptions,
): Promise<Unstructured[] | undefined> {
  const { client } = unconfined(target);
  const list = await client.list<Unstructured>(resource, { namespace, ...(signal ? { signal } : {}) }).catch(
    (error) => {
      if (!(error instanceof StatusError) || ![403, 404].includes(error.code)) throw error;
    },
  );
  if (!list) return undefined;
  if (!manifests || !release.spec.prune) return list.items;
  // KEDA copies the owner label from a ScaledObject to its HorizontalPodAutoscaler.
  const isOwn = (live: Unstructured) => checkOwnership(live, release) === "own" && (wasApplied(live) || isKeda(live));
  const rendered = manifests.filter((manifest) =>
    manifest.kind === resource.kind && resolveObjectNamespace(manifest, release, resource) === namespace
  );
  return [...list.items.filter((live) => !isOwn(live) || findKeepMarker(live, "prune")), ...rendered];
}

export function isScaleTarget({ spec }: Unstructured, live: Unstructured): boolean {
  const ref = getField(spec, "scaleTargetRef");
  return isObject(ref) && ref.name === live.metadata.name && (ref.kind || "Deployment") === live.kind &&
    parseApiVersion(String(ref.apiVersion || "apps/v1")).group === parseApiVersion(live.apiVersion).group;
}

/** An ordinary HorizontalPodAutoscaler never scales to 0, and is inactive while its target has 0 replicas. */
export function scalesToZero(autoscaler: Unstructured): boolean {
  return isKeda(autoscaler) || getField(autoscaler.spec, "minReplicas") === 0;
}

function isKeda(autoscaler: Unstructured): boolean {
  return [autoscaler, ...autoscaler.metadata.ownerReferences ?? []].some(({ kind }) => kind === "ScaledObject");
}
