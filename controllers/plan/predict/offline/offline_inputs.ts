/**
 * Provides the Helm values, variables and decryption keys for rendering a Release without access to its cluster.
 * Unknown values get placeholders.
 * @module
 */
import { Buffer } from "node:buffer";
import type { Release } from "../../../../shared/api/mod.ts";
import { stringifyJson } from "../../../../shared/base/json/mod.ts";
import { INVENTED_VALUE } from "../../../../shared/convert/flux/variables.ts";
import { readObjectData, type ReplaceData, type ValuesReader } from "../../../../shared/render/inputs/mod.ts";
import { listSources, type RenderContext, type RenderJob } from "../../../../shared/render/pipeline/mod.ts";
import type { Placeholders } from "../placeholders/placeholders.ts";
import { findEdited, readWithPlaceholders } from "../placeholders/references.ts";
import type { ClusterStandIn, ReleaseSide } from "../types.ts";
import { createOfflineTarget } from "./offline_target.ts";

type Reference = Parameters<ReplaceData>[0];

/** A use of a variable that has no default. */
const REQUIRED_VARIABLE = /(?<!\$)\$\{#?([A-Za-z_]\w*)(?!\w|:?[=?+-])/g;

/**
 * Prepares the render job of a Release without reading its cluster. Unknown values and variables get placeholders.
 * @throws any error from `prepare` or {@link ValuesReader.read}
 */
export async function prepareOffline(
  { standIn, values: reader }: { standIn: ClusterStandIn; values: ValuesReader },
  side: ReleaseSide,
  placeholders: Placeholders,
  prepare: (inputs: Omit<RenderContext, "releaseName">) => Promise<RenderJob>,
): Promise<RenderJob> {
  const { release, release: { spec: { render } } } = side;
  const chart = render.helm && standIn.findMissingValues?.(release);
  for (
    const text of [...stringifyJson(render).match(INVENTED_VALUE) ?? [], ...chart ? [`the values of ${chart}`] : []]
  ) {
    placeholders.keys.add(text);
    placeholders.hasUntracedInputs = true;
  }
  let unknownVariables: Reference | undefined;
  const replace: ReplaceData = async (reference, read) => {
    const withPlaceholders = readWithPlaceholders(side, placeholders);
    if (findEdited(side, reference) !== undefined) return await withPlaceholders(reference, read);
    const object = reference.clusterNamespace ? standIn.findData(release, reference) : undefined;
    const data = reference.clusterNamespace ? object && readObjectData(object, object.kind === "Secret") : await read();
    if (data && !object?.sops) {
      return object?.kind === "ConfigMap" ? data : await withPlaceholders(reference, () => Promise.resolve(data));
    }
    const keys = reference.key ? [reference.key] : data && [...data.entries.keys()];
    if (!keys && !reference.useName) unknownVariables = reference;
    const entries = (keys ?? []).map((key) =>
      [key, Buffer.from(invent(release, reference, key, placeholders))] as const
    );
    return { name: data?.name ?? reference.name, entries: new Map(entries), binary: new Map() };
  };
  // No file is decrypted, so no key is needed.
  const withoutKeys = {
    ...release,
    spec: { ...release.spec, render: { ...render, decryption: render.decryption && {} } },
  };
  const values = await reader.read(withoutKeys, false, () => Promise.resolve(createOfflineTarget()), { replace });
  const inputs = { ...values, ...placeholders.sops, keyService: () => Promise.resolve(new Uint8Array()) };
  if (!unknownVariables) return await prepare(inputs);

  // A ConfigMap or Secret that defines substitution variables is missing. Find the names of the variables in the source
  // files, and give each variable a placeholder.
  const known = new Set([
    ...values.variables.map(({ name }) => name),
    ...Object.keys(render.substitute?.variables ?? {}),
  ]);
  const isSecret = unknownVariables.kind === "Secret";
  const prepareWith = (names: readonly string[]): Promise<RenderJob> => {
    const invented = [...new Set(names).difference(known)].sort()
      .map((name) => ({ name, value: placeholders.create(`variable ${name}`, name, "string"), isSecret }));
    return prepare({ ...inputs, variables: [...invented, ...values.variables] });
  };
  const required = render.substitute?.required ?? [];
  const job = await prepareWith(required);
  const texts = render.substitute?.target === "Values" ? [stringifyJson(render.helm?.values ?? {})] : listSources(job);
  const used = [...texts].flatMap((text) => [...text.matchAll(REQUIRED_VARIABLE)].map(([, name]) => name!));
  return used.every((name) => known.has(name)) ? job : await prepareWith([...required, ...used]);
}

/**
 * Returns a made-up value for a key of a ConfigMap or Secret that is missing or encrypted. It is a placeholder, or `{}`
 * if the key holds a whole Helm values file.
 */
function invent(release: Release, reference: Reference, key: string, placeholders: Placeholders): string {
  const { kind, name, targetPath, clusterNamespace } = reference;
  const title = `${kind} ${clusterNamespace ? `${clusterNamespace}/` : ""}${name}`;
  if (targetPath || !release.spec.render.helm?.valuesFrom?.some((from) => from === reference)) {
    return placeholders.create(`${title} ${key}`, targetPath?.match(/[a-z_][\w-]*/gi)?.at(-1) ?? key, "string");
  }
  placeholders.keys.add(`the values in ${title}`);
  placeholders.hasUntracedInputs = true;
  // Flag the values as missing only if the change starts to read them. If the Release already read them, the plan has
  // rendered the chart from before the change with `{}` too, so the chart does not need them.
  placeholders.lacksInputs ||= !placeholders.isReviewed(title);
  return "{}";
}
