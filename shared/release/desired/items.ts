/** Resolves rendered objects to their API resource, namespace and wave. @module */
import type { Release } from "../../api/mod.ts";
import { unlessRejected } from "../../base/errors/mod.ts";
import { isObject } from "../../base/json/mod.ts";
import { resolveObjectNamespace } from "../../cluster/apply/mod.ts";
import { createRedactor, type Redact } from "../../masking/mod.ts";
import type { GroupKind, Target } from "../../cluster/target/mod.ts";
import { DiscoveryError, parseApiVersion, type Resource, type Unstructured } from "../../kube/client/mod.ts";
import { entryId, type EntryKey, formatObjectRef, managedEntries } from "../../status/inventory/mod.ts";
import { createManifestFinder, findWaveAnnotation } from "../../hub/mod.ts";
import { Blocked } from "../common/mod.ts";
import { isSyncHook } from "../../render/pipeline/mod.ts";
import type { Uses } from "../context.ts";

/** A rendered object with its API resource, namespace and wave resolved. */
export interface ApplyItem extends EntryKey {
  id: string;
  version: string;
  wave: number;
  /** The manifest. It is shared and must not be modified. */
  object: Unstructured;
  /** The object's API resource. Undefined while the target does not serve the kind or its discovery fails. */
  resource: Resource | undefined;
  /** Set if a CustomResourceDefinition in the same Render defines the object's kind. */
  crd?: CustomKind;
}

interface CustomKind {
  /** The name of the CustomResourceDefinition. */
  name: string;
  namespaced: boolean;
  /** The API versions that the CustomResourceDefinition serves. */
  versions: readonly string[];
}

/** Returns the kinds that the CustomResourceDefinitions among the objects define, by `group/Kind`. */
export function findCustomKinds(objects: readonly Unstructured[]): Map<string, CustomKind> {
  const kinds = new Map<string, CustomKind>();
  for (const object of objects) {
    if (!isCrd(object) || !isObject(object.spec) || !isObject(object.spec.names)) continue;
    const { group, names, scope, versions } = object.spec;
    kinds.set(`${group}/${names.kind}`, {
      name: object.metadata.name,
      namespaced: scope !== "Cluster",
      versions: (Array.isArray(versions) ? versions : []).flatMap((v) => isObject(v) && v.served ? [`${v.name}`] : []),
    });
  }
  return kinds;
}

export function isCrd(object: Unstructured): boolean {
  return object.kind === "CustomResourceDefinition" &&
    parseApiVersion(object.apiVersion).group === "apiextensions.k8s.io";
}

/** Returns the Render's Namespaces and CustomResourceDefinitions that the batch needs. */
export function findPrerequisites(batch: readonly ApplyItem[], items: readonly ApplyItem[]): ApplyItem[] {
  const crds = new Set(batch.flatMap((item) => item.crd?.name ?? []));
  return [
    ...findNamespaces(new Set(batch.map((item) => item.namespace)), items),
    ...items.filter((item) => isCrd(item.object) && crds.has(item.name)),
  ];
}

export function findNamespaces(names: ReadonlySet<string>, items: readonly ApplyItem[]): ApplyItem[] {
  return items.filter((item) => item.group === "" && item.kind === "Namespace" && names.has(item.name));
}

/**
 * Looks up the API resource of a kind. Returns undefined if the kind is not served or its API service is unavailable,
 * so that an unavailable service blocks only the objects of its own kinds.
 */
export async function findResource(target: Target, kind: GroupKind): Promise<Resource | undefined> {
  return await unlessRejected(DiscoveryError, target.resourceFor(kind));
}

/**
 * Resolves each object through discovery.
 *
 * @param objects in apply order
 * @param prerequisites provide the scope of kinds that are not installed yet
 * @param entries provide the scope of kinds that are no longer served
 * @param mask redacts the values that a message quotes. The default assumes Secret inputs
 * @returns Blocked with RenderFailed when two documents define one object or a wave is not an integer
 */
export async function resolveItems(
  objects: readonly Unstructured[],
  release: Release,
  target: Target,
  prerequisites: readonly Unstructured[] = [],
  entries: readonly EntryKey[] = [],
  mask: Redact = createRedactor({ hasSecretInputs: true }),
): Promise<ApplyItem[] | Blocked> {
  const crds = findCustomKinds(objects);
  const upcoming = findCustomKinds(prerequisites);
  const seen = new Set<string>();
  const items: ApplyItem[] = [];
  for (const object of objects) {
    const { group, version } = parseApiVersion(object.apiVersion);
    const crd = crds.get(`${group}/${object.kind}`);
    const resource = await findResource(target, { group, kind: object.kind, version });
    const namespaced = (resource ?? crd ?? upcoming.get(`${group}/${object.kind}`))?.namespaced ??
      !entries.some((entry) => entry.group === group && entry.kind === object.kind && !entry.namespace);
    const key = {
      group,
      kind: object.kind,
      namespace: resolveObjectNamespace(object, release, { namespaced }),
      name: object.metadata.name,
    };
    const id = entryId(key);
    if (seen.has(id)) {
      return new Blocked("RenderFailed", `Two documents define ${formatObjectRef(key)}: remove one of them`);
    }
    seen.add(id);
    const wave = parseWave(object, key, mask);
    if (wave instanceof Blocked) return wave;
    items.push({ ...key, id, version, wave, object, resource, ...(crd ? { crd } : {}) });
  }
  return items;
}

function parseWave(object: Unstructured, key: EntryKey, mask: Redact): number | Blocked {
  const { name: annotation, value: text = "0" } = findWaveAnnotation(object) ?? {};
  if (/^-?\d{1,6}$/.test(text)) return Number(text);
  const shown = mask(JSON.stringify(text)).slice(0, 100);
  return new Blocked(
    "RenderFailed",
    `Annotation ${annotation} of ${formatObjectRef(key)} must be an integer, not ${shown}`,
  );
}

/**
 * Returns the Sync hooks that the inventory lists for this Render. They remain regular objects until the next Render, so
 * that upgrading Convoy neither runs nor deletes them, even in the middle of a rollout.
 */
export function findLegacySyncHooks(
  { release, inventory }: Uses<"release" | "inventory">,
  renderRef: string,
  objects: readonly Unstructured[],
): Unstructured[] {
  const hooks = objects.filter(isSyncHook);
  if (hooks.length === 0) return [];
  const find = createManifestFinder(hooks, release, { hooks: true });
  return managedEntries(inventory()).filter((entry) => entry.renderRef === renderRef).flatMap((entry) =>
    find(entry) ?? []
  );
}
