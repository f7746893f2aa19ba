/** Indexes Releases by Cluster and source, so that admission never has to list them. @module */
import { getObject, getString, objectItems } from "../../../shared/base/json_fields/mod.ts";
import { isObject, type JsonObject, parseJson } from "../../../shared/base/json/mod.ts";
import { trimTrailing } from "../../../shared/base/runtime/mod.ts";
import type { Follower } from "../../storage/mod.ts";

interface IndexedRelease {
  namespace: string;
  name: string;
  /** The Cluster and the source, as `namespace Kind/name`. */
  references: string[];
  /** Combines cluster, source, path and target namespace. Releases with equal keys would apply the same objects. */
  overlapKey: string;
  /** The Helm release name, which applies if the source is a chart. */
  releaseName: string;
  /** Whether the source is known to be a chart. For a directory, that can show only after its first render. */
  isChart: boolean;
  /** Whether the spec alone shows that. */
  isDeclaredChart: boolean;
  generation: string;
}

/** Builds the index entry for a Release, or returns undefined if it has no cluster or source. */
export function toIndexedRelease(release: JsonObject, requestNamespace = ""): IndexedRelease | undefined {
  const meta = getObject(release, "metadata");
  const spec = getObject(release, "spec");
  const cluster = getString(spec, "cluster", "name");
  const { git, chart, oci } = getObject(spec, "source");
  const location = isObject(git)
    ? [`GitRepository/${getString(git, "repository")}`, getString(git, "path")]
    : isObject(chart)
    ? [`HelmRegistry/${getString(chart, "registry")}`, getString(chart, "name")]
    : isObject(oci)
    ? [`OCIRegistry/${getString(oci, "registry")}`, `${getString(oci, "repository")} ${getString(oci, "path")}`]
    : undefined;
  if (!location || cluster === "") return undefined;
  const path = trimTrailing(location[1]!.replace(/^(\.\/)+/, ""), "/") || ".";
  const render = getObject(spec, "render");
  const targetNamespace = getString(render, "targetNamespace");
  const namespace = getString(meta, "namespace") || requestNamespace;
  const namespaceOf = (field: string): string => getString(spec, field, "namespace") || namespace;
  const references = [`${namespaceOf("cluster")} Cluster/${cluster}`, `${namespaceOf("source")} ${location[0]}`];
  const isDeclaredChart = isObject(chart) || render["type"] === "Helm" || isObject(render["helm"]);
  return {
    namespace,
    name: getString(meta, "name"),
    references,
    overlapKey: JSON.stringify([references, path, targetNamespace]),
    releaseName: getString(render, "helm", "releaseName") || getString(meta, "name"),
    isChart: isDeclaredChart || isObject(objectItems(getObject(release, "status")["renders"]).at(-1)?.["chart"]),
    isDeclaredChart,
    generation: String(meta["generation"]),
  };
}

/** Whether the stored JSON of a Release certainly has the same entry. Parsing it at every status write would be costly. */
function isUnchanged({ generation, isChart, isDeclaredChart }: IndexedRelease, json: string): boolean {
  // The metadata comes first, and has no other number of this name.
  if (/"generation":(\d+)/.exec(json)?.[1] !== generation) return false;
  return isDeclaredChart || !(isChart || json.includes('"chart":{'));
}

/** Release names by index key, in insertion order. */
type Names = Map<string, Set<string>>;

/** An index of Releases that is updated by a storage watch and may lag behind it. */
export class ReleaseIndex implements Follower {
  readonly #entries = new Map<string, IndexedRelease>();
  readonly #byRef: Names = new Map();
  /** Keys of `#entries`, instead of names. */
  readonly #byOverlap: Names = new Map();

  reset(items: Iterable<{ key: string; value: string }>): void {
    this.#entries.clear();
    this.#byRef.clear();
    this.#byOverlap.clear();
    for (const { key, value } of items) this.set(key, value);
  }

  set(key: string, value: string): void {
    const before = this.#entries.get(key);
    if (before && isUnchanged(before, value)) return;
    let entry: IndexedRelease | undefined;
    try {
      const object = parseJson(value);
      entry = isObject(object) ? toIndexedRelease(object) : undefined;
    } catch {
      // A Release that cannot be parsed is omitted from the index.
    }
    if (before && entry && before.overlapKey === entry.overlapKey) return void this.#entries.set(key, entry);
    this.remove(key);
    if (!entry) return;
    this.#entries.set(key, entry);
    for (const ref of entry.references) add(this.#byRef, ref, nameFrom(ref, entry));
    add(this.#byOverlap, `${entry.namespace} ${entry.overlapKey}`, key);
  }

  remove(key: string): void {
    const entry = this.#entries.get(key);
    if (!entry) return;
    this.#entries.delete(key);
    for (const ref of entry.references) drop(this.#byRef, ref, nameFrom(ref, entry));
    drop(this.#byOverlap, `${entry.namespace} ${entry.overlapKey}`, key);
  }

  /** Returns the number of Releases that reference an object, and up to `limit` of their names. */
  findReferrers(namespace: string, kind: string, name: string, limit: number): { count: number; names: string[] } {
    const found = this.#byRef.get(`${namespace} ${kind}/${name}`);
    return { count: found?.size ?? 0, names: found?.values().take(limit).toArray() ?? [] };
  }

  /** Returns the name of another Release that would apply the same objects to the same cluster and namespace. */
  findDuplicate(entry: IndexedRelease): string | undefined {
    const found = this.#byOverlap.get(`${entry.namespace} ${entry.overlapKey}`);
    return found?.values().map((key) => this.#entries.get(key)!).find((other) =>
      // A chart names its objects after the release, so two release names are two installations.
      other.name !== entry.name && (other.releaseName === entry.releaseName || !(other.isChart || entry.isChart))
    )?.name;
  }
}

/** Names a Release as seen from the namespace of the object that it references. */
function nameFrom(reference: string, { namespace, name }: IndexedRelease): string {
  return reference.startsWith(`${namespace} `) ? name : `${namespace}/${name}`;
}

function add(names: Names, key: string, name: string): void {
  names.getOrInsertComputed(key, () => new Set()).add(name);
}

function drop(names: Names, key: string, name: string): void {
  const set = names.get(key);
  set?.delete(name);
  if (set?.size === 0) names.delete(key);
}
