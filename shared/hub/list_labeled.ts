/** Searches all kinds of a target cluster by label. @module */
import { ClusterReader } from "../cluster/deletion/mod.ts";
import type { GroupKind, Target } from "../cluster/target/mod.ts";
import { type Resource, StatusError, type Unstructured } from "../kube/client/mod.ts";
import { inParallel } from "../base/runtime/mod.ts";

const MAX_CONCURRENT_LISTS = 4;
/** Discovery lists these kinds, but they are requests that can only be created and are never stored. */
const UNSTORED_KINDS = /^(\/Binding|(authentication|authorization)\.k8s\.io\/\w+Review)$/;

export interface LabeledObject {
  resource: Resource;
  /** Only the metadata is certain to be present. */
  object: Unstructured;
}

interface SearchOptions {
  labelSelector: string;
  signal: AbortSignal;
  includeKind?(kind: GroupKind): boolean;
  /** The namespaces to search if a kind may not be listed across the cluster. */
  namespaces?: readonly string[];
}

/**
 * Lists the objects of all kinds on a cluster that match a label selector. Also returns the kinds that it listed across
 * all namespaces, and an error for each kind that it could not list.
 * @throws TargetError, TransportError when the cluster cannot be reached
 */
export async function listLabeled(
  target: Target,
  { labelSelector, signal, includeKind = () => true, namespaces = [] }: SearchOptions,
): Promise<{ objects: LabeledObject[]; listed: Resource[]; listErrors: string[] }> {
  const reader = new ClusterReader(target, signal);
  const objects: LabeledObject[] = [];
  const listed: Resource[] = [];
  const listErrors: string[] = [];
  const list = async (resource: Resource, namespace?: string): Promise<StatusError | undefined> => {
    try {
      for (const object of await reader.list(resource, namespace, labelSelector)) objects.push({ resource, object });
      return undefined;
    } catch (error) {
      if (error instanceof StatusError) return error;
      throw error;
    }
  };
  await inParallel((await listServedKinds(target)).filter(includeKind), async ({ group, kind }) => {
    const resource = await target.resourceFor({ group, kind });
    if (!resource) return;
    const error = await list(resource);
    if (!error) return void listed.push(resource);
    listErrors.push(`${group}/${kind}: ${error.message}`);
    if (error.code === 403 && resource.namespaced) {
      for (const namespace of namespaces) await list(resource, namespace);
    }
  }, MAX_CONCURRENT_LISTS);
  return { objects, listed, listErrors };
}

async function listServedKinds(target: Target): Promise<GroupKind[]> {
  const { apiVersions } = await target.capabilities();
  const kinds = new Map(apiVersions.flatMap((text) => {
    const parts = text.split("/");
    const group = parts.length === 3 ? parts[0]! : "";
    const kind = parts.at(-1)!;
    // Keep entries such as `v1/Pod` and `apps/v1/Deployment`, and skip plain API versions such as `apps/v1`.
    const id = `${group}/${kind}`;
    return /^[A-Z]/.test(kind) && !UNSTORED_KINDS.test(id) ? [[id, { group, kind }] as const] : [];
  }));
  return [...kinds.values()];
}
