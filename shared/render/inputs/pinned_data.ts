/** Reads the ConfigMap and Secret data that a ReleaseSet pinned for a Release. @module */
import type { Release } from "../../api/mod.ts";
import type { KubeClient } from "../../kube/client/mod.ts";
import { ValuesError } from "./errors.ts";
import { type DataReference, decodePinnedReferences, findPinnedData, listHubReferences } from "./pinned_references.ts";
import type { Data } from "./referenced_data.ts";
import { tryGetRender } from "../pipeline/mod.ts";

/**
 * Returns the pinned data by entry of the Release's own `valuesFrom` and `variablesFrom`. Nothing else in the Render is
 * returned, so naming it gives access to no other Secret.
 * @throws ValuesError if the Render cannot be read
 */
export async function readPinnedData(
  client: KubeClient,
  { metadata: { namespace = "" }, spec }: Release,
): Promise<Map<DataReference, Data>> {
  const name = spec.pinnedInputs?.references;
  const references = listHubReferences(spec);
  const found = new Map<DataReference, Data>();
  if (name === undefined || references.length === 0) return found;
  const render = await tryGetRender(client, { namespace }, name);
  const pinned = render && decodePinnedReferences(render.objects);
  if (!pinned) {
    throw new ValuesError(
      `Render ${namespace}/${name} is missing or has no pinned ConfigMaps and Secrets: roll out a newer revision of ` +
        "the ReleaseSet, or remove spec.pinnedInputs from a Release that is not in a set",
    );
  }
  for (const reference of references) {
    const entries = findPinnedData(pinned, reference);
    if (entries) found.set(reference, { entries, binary: new Map() });
  }
  return found;
}
