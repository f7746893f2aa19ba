/** Pins the data of `helm.valuesFrom` and `substitute.variablesFrom`. @module */
import { Buffer } from "node:buffer";
import type { ReleaseSet } from "../../../shared/api/mod.ts";
import { formatReference } from "../../../shared/api/state/mod.ts";
import type { ReleaseContent } from "../../../shared/api/releaseset/mod.ts";
import { getOwner } from "../../../shared/cluster/target/mod.ts";
import {
  type DataReference,
  listHubReferences,
  type PinnedReferences,
  referenceId,
} from "../../../shared/render/inputs/mod.ts";
import { referencesPinKey, type SourcePin, type SourceProblem } from "../../../shared/releaseset/resolve/mod.ts";
import type { DataObject, DataObjects } from "./referenced_objects.ts";
import type { PinDeps } from "./types.ts";

type Entries = PinnedReferences["entries"];

/** The selected data by pin key, so that it is hashed once per change. */
const selected = new WeakMap<DataObjects, Map<string, Entries | SourceProblem>>();

/** Returns the references of the contents by `referencesPinKey`. */
export function groupReferences(contents: readonly ReleaseContent[]): Map<string, DataReference[]> {
  const groups = new Map<string, DataReference[]>();
  for (const content of contents) {
    const key = referencesPinKey(content);
    if (key !== undefined && !groups.has(key)) groups.set(key, listHubReferences(content.spec));
  }
  return groups;
}

/** Stores one Render for each list of references, with only the keys that they select. */
export async function pinReferences(
  deps: PinDeps,
  { metadata: { namespace = "" } }: ReleaseSet,
  groups: ReadonlyMap<string, readonly DataReference[]>,
  objects: DataObjects,
  signal: AbortSignal,
): Promise<Map<string, SourcePin | SourceProblem>> {
  const cache = selected.getOrInsertComputed(objects, () => new Map<string, Entries | SourceProblem>());
  const pins = new Map<string, SourcePin | SourceProblem>();
  for (const [key, references] of groups) {
    const data = cache.getOrInsertComputed(key, () => selectData(namespace, references, objects));
    const store = deps.sourceCache.references;
    const isManaged = references.map((from) => objects.get(formatReference(from))).some((object) =>
      object && getOwner(object)
    );
    pins.set(key, isProblem(data) ? data : { value: await store.put(deps, data, signal), revision: "", isManaged });
  }
  return pins;
}

function isProblem(data: Entries | SourceProblem): data is SourceProblem {
  return "message" in data;
}

function selectData(
  namespace: string,
  references: readonly DataReference[],
  objects: DataObjects,
): Entries | SourceProblem {
  const entries: Entries = {};
  for (const reference of references) {
    const { kind, name, key, optional } = reference;
    const object = objects.get(formatReference(reference));
    const found = object ? selectEntries(object, reference) : [];
    if (!optional && (!object || (key !== undefined && found.length === 0))) {
      const cause = object ? `has no key "${key}": add it` : "not found: create it";
      const message = `${kind} ${namespace}/${name} ${cause}, or set optional: true in valuesFrom or variablesFrom`;
      return { reason: "SourceNotReady", message };
    }
    entries[referenceId(reference)] = found;
  }
  return entries;
}

/** Like a Release, reads `binaryData` only by key. */
function selectEntries({ data = {}, binaryData = {} }: DataObject, { kind, key }: DataReference): Entries[string] {
  const found = Object.entries(data).filter(([name]) => key === undefined || name === key);
  if (found.length === 0) return Object.entries(binaryData).filter(([name]) => name === key);
  return found.map(([name, value]) => [name, kind === "Secret" ? value : Buffer.from(value).toString("base64")]);
}
