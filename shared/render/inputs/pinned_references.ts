/**
 * The format of a Render in which a ReleaseSet stores the data of the ConfigMaps and Secrets that its Releases reference.
 * @module
 */
import { Buffer } from "node:buffer";
import { listValueReferences, type ReleaseSpec } from "../../api/mod.ts";
import type { Unstructured } from "../../kube/client/mod.ts";

const KIND = "PinnedReferences";

/** An entry of `helm.valuesFrom` or `substitute.variablesFrom`. */
export interface DataReference {
  kind: "Secret" | "ConfigMap";
  name: string;
  key?: string | undefined;
  optional?: boolean;
}

export interface PinnedReferences {
  /** A random value, without which the Render's name would allow guessing a Secret. */
  salt: string;
  /** The keys and base64-encoded values that each reference selects, by {@link referenceId}. */
  entries: Record<string, [key: string, value: string][]>;
}

/** Lists the references to objects in the hub. */
export function listHubReferences({ render }: Pick<ReleaseSpec, "render">): DataReference[] {
  return listValueReferences(render)
    .filter(({ clusterNamespace }) => !clusterNamespace);
}

export function referenceId({ kind, name, key = "" }: DataReference): string {
  return `${kind}/${name}/${key}`;
}

export function encodePinnedReferences(pinned: PinnedReferences): Unstructured[] {
  return [{ apiVersion: "v1", kind: KIND, metadata: { name: "references" }, ...pinned }];
}

/** Returns undefined if the objects are those of another kind of Render. */
export function decodePinnedReferences([object]: readonly Unstructured[]): PinnedReferences | undefined {
  return object?.kind === KIND && object.entries ? object as unknown as PinnedReferences : undefined;
}

/** Returns the data that is pinned for a reference, or undefined if the reference is not pinned. */
export function findPinnedData(
  { entries }: PinnedReferences,
  reference: DataReference,
): Map<string, Uint8Array> | undefined {
  const found = entries[referenceId(reference)];
  return found && new Map(found.map(([key, value]) => [key, Buffer.from(value, "base64")]));
}
