/** Compares two Renders of a parent, and guesses from the changed files which commit has changed which object. @module */
import { GROUP, parseCommit, type Release } from "../../../shared/api/mod.ts";
import { unlessRejected } from "../../../shared/base/errors/mod.ts";
import { equalJson, isObject } from "../../../shared/base/json/mod.ts";
import { getField } from "../../../shared/base/json_fields/mod.ts";
import { mapLimit } from "../../../shared/base/runtime/mod.ts";
import { resolveObjectNamespace } from "../../../shared/cluster/apply/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import {
  type Application,
  type ChangedObject,
  type Changes,
  findRolledOutRange,
  isChildId,
  listNamedPaths,
  usesObject,
} from "../../../shared/relations/mod.ts";
import { ArtifactError, type ArtifactRef } from "../../../shared/render/artifact/mod.ts";
import {
  cleanPath,
  definesObject,
  getGroupVersionKind,
  hasTemplates,
  isHook,
  listArtifact,
  listDefinitions,
  selectManagedObjects,
} from "../../../shared/render/pipeline/mod.ts";
import { entryId, parseEntryId } from "../../../shared/status/inventory/mod.ts";
import type { Uses } from "../context.ts";

export type Difference = Omit<ChangedObject, "commits">;
/** The objects of a Render without its hooks, by the IDs of their inventory entries. */
export type Manifests = ReadonlyMap<string, Unstructured>;

const HASH_LENGTH = 12;
/** Limits the search for the users of changed objects. */
const MAX_USED = 100;

/** @param known the IDs of inventory entries, which show the objects that have no namespace */
export function indexManifests(
  release: Release,
  objects: readonly Unstructured[],
  known: ReadonlySet<string>,
): Manifests {
  const manifests = new Map<string, Unstructured>();
  for (const object of selectManagedObjects(objects)) {
    const identify = (namespaced: boolean): string =>
      entryId({
        ...getGroupVersionKind(object),
        namespace: resolveObjectNamespace(object, release, { namespaced }),
        name: object.metadata.name,
      });
    manifests.getOrInsert(identify(!known.has(identify(false))), object);
  }
  return manifests;
}

/** @param objects the later Render, whose hooks run with any change */
export function listDifferences(before: Manifests, after: Manifests, objects: readonly Unstructured[]): Difference[] {
  const edited = after.entries().filter(([id, object]) => !equalJson(before.get(id) ?? null, object)).map(([id]) => id);
  const hooks = objects.filter(isHook).map((hook) => entryId({ ...getGroupVersionKind(hook), ...hook.metadata }));
  const removed = before.entries().filter(([id]) => !after.has(id)).map(([object, { spec }]) => {
    const path = getField(getField(spec, "template", "spec") ?? spec, "source", "git", "path");
    const hasPath = typeof path === "string" && object.startsWith(`${GROUP}|`);
    return { object, removed: true, ...hasPath && { path: cleanPath(path) } };
  });
  return [...[...edited, ...hooks].map((object) => ({ object })), ...removed];
}

/** Adds the results of the removed children that still exist, because each takes its own log with it. */
export function addChildResults<T extends Difference>(
  { peers, sets }: Uses<"peers" | "sets">,
  { branch }: Changes,
  differences: readonly T[],
): Promise<T[]> {
  return mapLimit(differences, async (difference) => {
    if (!difference.removed || !isChildId(difference.object)) return difference;
    const { kind, namespace, name } = parseEntryId(difference.object);
    const key = `${namespace}/${name}`;
    const child = kind === "Release" ? await peers.readRelease(key) : sets.get(key);
    return { ...difference, ...child && findRolledOutRange(child, branch) };
  });
}

/** Returns the unchanged children that use a changed source, Cluster, ConfigMap or Secret. */
export function listUsers(manifests: Manifests, changes: readonly ChangedObject[]): ChangedObject[] {
  const used = changes.slice(0, MAX_USED).filter(({ object }) => !isChildId(object));
  const changed = new Set(changes.map(({ object }) => object));
  return [...manifests].filter(([id, { spec }]) => isChildId(id) && isObject(spec) && !changed.has(id))
    .flatMap(([id, object]) => {
      const own = used.filter((one) => usesObject({ ...object, status: {} } as unknown as Application, one.object));
      return own.length > 0 ? { object: id, commits: [...new Set(own.flatMap(({ commits }) => commits))] } : [];
    });
}

/**
 * An object belongs to the commits that changed a file with its manifest, or a file that can concern any object.
 * @param range the commits between the two Renders, the paths that the parent reads, and the files of the later one
 */
export async function attribute(
  { release, artifacts }: Uses<"release" | "artifacts">,
  { branch }: Changes,
  { ages, paths, artifact }: { ages: readonly number[]; paths: readonly string[]; artifact: ArtifactRef | undefined },
  differences: readonly Difference[],
): Promise<ChangedObject[]> {
  const files = ages.length > 1 && artifact
    ? await unlessRejected(ArtifactError, listArtifact(artifacts, artifact))
    : undefined;
  const commits = await mapLimit(ages, async (age) => {
    const changed = branch.listChanged(age, paths).map((path) => files?.listFiles(path) ?? []);
    const definitions = await mapLimit(changed.flat(), listDefinitions);
    return {
      hash: parseCommit(branch.commits[age]!.revision)!.slice(0, HASH_LENGTH),
      definitions: definitions.flat(),
      deletesFile: changed.some((found) => found.length === 0),
      hasSharedFile: hasTemplates(release.spec.render, files?.listFiles(listNamedPaths(release.spec)[0]!)) &&
        definitions.some((found) => found.length === 0),
    };
  });
  return differences.map((difference) => {
    const key = parseEntryId(difference.object);
    // A commit that adds or deletes a manifest changes a kustomization only to list it.
    const direct = commits.filter((one) => difference.removed ? one.deletesFile : definesObject(one.definitions, key));
    const shared = commits.filter((one) =>
      one.hasSharedFile && (direct.length === 0 || (one.definitions.length === 0 && !one.deletesFile))
    );
    const found = new Set([...direct, ...shared]);
    return {
      ...difference,
      commits: commits.filter((one) => found.size === 0 || found.has(one)).map(({ hash }) => hash),
    };
  });
}
