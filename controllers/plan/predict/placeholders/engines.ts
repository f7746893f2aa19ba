/** Keeps live data away from a chart's templates, and controls the values that they generate. @module */
import { Buffer } from "node:buffer";
import { canonicalJson, isObject, type JsonObject } from "../../../../shared/base/json/mod.ts";
import type { Engines, LookupResponse } from "../../../../shared/render/pipeline/mod.ts";
import type { Unstructured } from "../../../../shared/kube/client/mod.ts";
import type { Placeholders } from "./placeholders.ts";

/**
 * How a render treats generated values, which are the results of functions such as `randAlphaNum`.
 * - `Fixed`: the functions return constants, so their results are equal in every render.
 * - `Fresh`: the functions return new random values.
 * - `Renewed`: as in an upgrade, the render copies some values, such as passwords, from earlier manifests and generates
 * the rest. The caller passes those manifests in `generatedSource`.
 */
export type GeneratedValues = "Fixed" | "Fresh" | "Renewed";

/**
 * Wraps the render engines so that Helm's `lookup` returns placeholders instead of live data. A lookup that the change
 * adds finds nothing, so that the change's author cannot use it to read the cluster.
 * @param generated what functions such as `randAlphaNum` return
 * @param onGenerated called if a manifest has newly generated values
 * @param isKept selects exceptions: an added lookup finds such an object if it asks for the object by name
 */
export function withPlaceholders(
  engines: Engines,
  placeholders: Placeholders,
  generated: GeneratedValues,
  onGenerated: () => void,
  isKept: (object: Unstructured) => boolean,
): Engines {
  return {
    ...engines,
    async helm(job, limits) {
      const lookups = job.lookups?.map((response) => replaceLookup(response, placeholders, isKept));
      const output = await engines.helm({
        ...job,
        listSnippets: true,
        ...lookups && { lookups },
        ...generated === "Fixed" && { placeholders: true },
      }, limits);
      placeholders.addSnippets(output.snippets);
      if (output.random.length > 0) onGenerated();
      // With random templates, the pipeline would copy their earlier values from live objects and stored Renders.
      return generated === "Renewed" ? output : { ...output, random: [] };
    },
  };
}

/** An object of any kind can hold a copy of a Secret, so all kinds get placeholders. */
function replaceLookup(
  response: LookupResponse,
  placeholders: Placeholders,
  isKept: (object: Unstructured) => boolean,
): LookupResponse {
  const { request } = response;
  const seed = canonicalJson(request);
  const isInBase = placeholders.isReviewed(seed);
  if ("error" in response || Object.keys(response.object).length === 0) return response;
  const { apiVersion, kind, name } = request;
  const isReviewed = isInBase || name !== "" && isKept(response.object as unknown as Unstructured);
  const { items } = response.object;
  const found = name ? [response.object] : Array.isArray(items) ? items.filter(isObject) : [];
  if (!isReviewed && found.length > 0) {
    placeholders.omitInput(
      `the chart has a new lookup of ${kind}${name && ` "${name}"`}, whose result a plan does not read`,
    );
  }
  const replaced = isReviewed ? found.map((object, i) => replaceObject(object, `${seed}/${i}`, placeholders)) : [];
  return {
    request,
    object: name ? replaced[0] ?? {} : { apiVersion, kind: `${kind}List`, metadata: {}, items: replaced },
  };
}

function replaceObject(
  { apiVersion = "", kind = "", type, metadata, ...fields }: JsonObject,
  seed: string,
  placeholders: Placeholders,
): JsonObject {
  const { name = "", namespace, managedFields: _fields, ownerReferences: _owners, ...rest } = isObject(metadata)
    ? metadata
    : {};
  const replaced = placeholders.replaceValue({ ...fields, metadata: rest }, seed) as JsonObject;
  placeholders.lookups.set(seed, { ...replaced });
  if (kind === "Secret" && isObject(replaced.data)) {
    replaced.data = Object.fromEntries(
      Object.entries(replaced.data).map(([key, value]) => [key, Buffer.from(`${value}`).toString("base64")]),
    );
  }
  return {
    ...replaced,
    ...type && { type: kind === "Secret" ? type : placeholders.replaceValue(type, `${seed}/type`) },
    apiVersion,
    kind,
    metadata: { ...replaced.metadata as JsonObject, name, ...namespace && { namespace } },
  };
}
