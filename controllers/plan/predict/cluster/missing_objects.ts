/** Finds the objects that a dry run misses, but that exist by the time of the rollout. @module */
import { parseKubeMessage, StatusError, type Unstructured } from "../../../../shared/kube/client/mod.ts";
import { findCustomKinds } from "../../../../shared/release/desired/mod.ts";
import { isDeletedOrRetired } from "../../../../shared/release/common/mod.ts";
import type { ObjectPreview } from "../../../../shared/release/preview/object_preview.ts";
import type { Release } from "../../../../shared/api/mod.ts";
import { resolveObjectNamespace } from "../../../../shared/cluster/apply/mod.ts";
import { isUnrendered } from "../existing_failures.ts";
import type { ClusterContext } from "./cluster_context.ts";

/** The kinds that admission looks up for a Pod, with the fields that name them. */
export const POD_REFERENCES = {
  ServiceAccount: ["serviceAccountName", "serviceAccount"],
  PriorityClass: ["priorityClassName", "priority", "preemptionPolicy"],
  RuntimeClass: ["runtimeClassName", "overhead"],
} as const;

/** The kinds that a Pod needs only in order to start. */
export const POD_INPUTS = ["Secret", "ConfigMap", "PersistentVolumeClaim"] as const;
const NAMESPACED: readonly string[] = ["ServiceAccount", ...POD_INPUTS];
/** The objects that Kubernetes creates in every namespace. */
const AUTOMATIC = /^(ServiceAccount .*\/default|ConfigMap .*\/kube-root-ca\.crt)$/;

export type PodInput = typeof POD_INPUTS[number];
type PodReference = keyof typeof POD_REFERENCES;

export interface MissingObject {
  kind: PodReference | PodInput | "Namespace" | "API";
  /** `NAMESPACE/NAME` for a namespaced kind, and `GROUP/KIND` for an API. */
  name: string;
}

/** Returns the object whose absence has caused the failure. */
export function findMissing({ key, cause }: ObjectPreview): MissingObject | undefined {
  if (cause === "Unserved") return { kind: "API", name: `${key.group}/${key.kind}` };
  if (!(cause instanceof StatusError)) return undefined;
  if (cause.code === 404 && cause.status.details?.kind === "namespaces") {
    return { kind: "Namespace", name: key.namespace };
  }
  for (const kind of Object.keys(POD_REFERENCES) as PodReference[]) {
    const [name] = parseKubeMessage(cause.message, `Missing${kind}`);
    if (name) return { kind, name: kind === "ServiceAccount" ? `${key.namespace}/${name}` : name };
  }
  return undefined;
}

/** Lists the objects of the Release that others can miss, each as `KIND NAME`. */
export function listProvided(release: Release, objects: readonly Unstructured[]): string[] {
  if (isDeletedOrRetired(release)) return [];
  const ids = [...findCustomKinds(objects).keys()].map((name) => `API ${name}`);
  if (release.spec.createNamespace) ids.push(`Namespace ${release.spec.render.targetNamespace}`);
  for (const object of objects) {
    const namespaced = NAMESPACED.includes(object.kind);
    if (!namespaced && object.kind !== "Namespace" && !(object.kind in POD_REFERENCES)) continue;
    const namespace = resolveObjectNamespace(object, release, { namespaced });
    ids.push(`${object.kind} ${namespace && `${namespace}/`}${object.metadata.name}`);
  }
  return ids;
}

/**
 * Returns a direct or indirect dependency of the Release whose newest revision cannot be fetched or rendered. It skips
 * the dependencies that the change affects.
 */
export function findUnrenderedDependency({ release, fleet }: ClusterContext): Release | undefined {
  const listKeys = (one?: Release): string[] =>
    one?.spec.dependsOn?.map(({ name }) => `${release.metadata.namespace}/${name}`) ?? [];
  const keys = new Set(listKeys(release));
  for (const key of keys) {
    const dependency = fleet?.releases.get(key);
    if (dependency && !fleet!.affected.has(key) && isUnrendered(dependency)) return dependency;
    for (const next of listKeys(dependency)) keys.add(next);
  }
  return undefined;
}

/** Whether the change creates the object, or an earlier commit that is still to be deployed. */
export async function isProvided(
  ctx: ClusterContext & { shown: readonly Unstructured[] },
  { kind, name }: MissingObject,
): Promise<boolean> {
  const id = `${kind} ${name}`;
  if (AUTOMATIC.test(id)) return true;
  if (ctx.peers.listWith(ctx.shown).some(({ release, objects = [] }) => listProvided(release, objects).includes(id))) {
    return true;
  }
  return (await ctx.fleet?.listAwaited(ctx.release) ?? []).includes(id);
}
