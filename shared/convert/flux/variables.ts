/** Applies a Kustomization's `postBuild` to the objects of its folder, as far as that is possible offline. @module */
import { isObject, type JsonObject, stringifyJson } from "../../base/json/mod.ts";
import { Substitution } from "../../render/pipeline/mod.ts";
import { unlessEmpty } from "../conversion.ts";
import { Fields } from "../fields.ts";
import { getNamespacedName } from "../objects.ts";
import type { FluxCluster, FluxNode, Substitute } from "./objects.ts";

/** Returns the settings that are equivalent to `spec.postBuild`, or undefined if Flux substitutes nothing. */
export function readPostBuild(spec: Fields, namespace: string): Substitute | undefined {
  const variables = unlessEmpty(spec.stringMap("postBuild.substitute"));
  const variablesFrom = unlessEmpty(
    spec.items("postBuild.substituteFrom").map((from) => ({
      kind: from.requireString("kind"),
      name: from.requireString("name"),
      clusterNamespace: namespace,
      optional: from.boolean("optional") || undefined,
    })),
  );
  const isAlways = spec.string("postBuild.substituteStrategy") === "Always";
  return variables || variablesFrom || isAlways ? { variables, variablesFrom, strict: false } as Substitute : undefined;
}

export function listConfigKeys(substitute: Substitute | undefined): string[] {
  return (substitute?.variablesFrom ?? []).map(({ kind, clusterNamespace, name }) =>
    `${kind} ${clusterNamespace}/${name}`
  );
}

/** Records the entries of a ConfigMap, or the keys of a Secret. Other objects are ignored. */
export function addConfig(cluster: FluxCluster, object: JsonObject): void {
  if (object.apiVersion !== "v1" || (object.kind !== "ConfigMap" && object.kind !== "Secret")) return;
  const { namespace, name } = getNamespacedName(object);
  const isPublic = object.kind === "ConfigMap" && !object.sops;
  const entries = [object.data, object.stringData].filter(isObject).flatMap((data) => Object.entries(data));
  cluster.configs.set(
    `${object.kind} ${namespace || "default"}/${name}`,
    new Map(entries.map(([key, value]) => [key, isPublic && !/\$\{/.test(`${value}`) ? `${value ?? ""}` : undefined])),
  );
}

type Substituted = Pick<FluxNode, "object" | "notes" | "problem" | "substitute">;

/**
 * Substitutes inline variables and those of ConfigMaps in the repository. Values of Secrets are never used. If the
 * values of a HelmRelease use a variable from the cluster, they stay as they are for the Release to substitute.
 */
export function substituteObject(object: JsonObject, parent: FluxNode): Substituted {
  const settings = readPostBuild(parent.spec, parent.namespace);
  const result: Substituted = { object, notes: [], problem: undefined, substitute: undefined };
  if (!settings || isDisabled(object)) return result;
  const inline = new Map(Object.entries(settings.variables ?? {}));
  const sources = listConfigKeys(settings);
  const spec = object.kind === "HelmRelease" && isObject(object.spec) ? object.spec : undefined;
  const inValues = listVariables(spec?.values);
  const keepsValues = sources.length > 0 && inValues.some((name) => !inline.has(name));
  const input = keepsValues ? { ...object, spec: { ...spec, values: null } } : object;

  const variables = new Map<string, string>();
  const unreadable = new Map<string, string>();
  for (const name of listVariables(input)) {
    const source = inline.has(name) ? undefined : sources.findLast((key) => parent.cluster.configs.get(key)?.has(name));
    const value = source ? parent.cluster.configs.get(source)!.get(name) : inline.get(name);
    const unknown = source ?? sources.filter((key) => !parent.cluster.configs.has(key)).join(" or ");
    if (value !== undefined) variables.set(name, value.replaceAll("\n", ""));
    else if (unknown) unreadable.set(name, `${unknown}, which only the cluster can read`);
    if (!source || value === undefined) continue;
    const later = sources.slice(sources.lastIndexOf(source)).filter((key) => !parent.cluster.configs.has(key));
    const assumption = later.length > 0 ? `, assuming that it is not also set in ${later.join(" or ")}` : "";
    result.notes.push(`the variable ${name} is fixed at its value in ${source}${assumption}`);
  }
  const substituted = new Substitution({
    variables,
    unreadable,
    onMissing(name) {
      if (!unreadable.has(name)) result.notes.push(`the variable ${name} is not set, so it is empty as in Flux`);
    },
    onError(path, message) {
      result.problem ??= `${path} ${message}: write the value in the manifest or in postBuild.substitute`;
    },
  }).apply(input as never);
  if (!isObject(substituted)) return result;
  if (!keepsValues) return { ...result, object: substituted };
  const used = unlessEmpty(Object.fromEntries([...inline].filter(([name]) => inValues.includes(name))));
  return {
    ...result,
    object: { ...substituted, spec: { ...substituted.spec as JsonObject, values: spec!.values! } },
    substitute: { target: "Values", ...settings, variables: used },
  };
}

function listVariables(value: unknown): string[] {
  const text = stringifyJson(value ?? null).replaceAll("$$", "");
  return [...new Set([...text.matchAll(/\$\{#?([A-Za-z_]\w*)/g)].map(([, name]) => name!))];
}

function isDisabled(object: JsonObject): boolean {
  const metadata = new Fields(object).at("metadata");
  return ["labels", "annotations"].some((field) =>
    metadata.at(field).key("kustomize.toolkit.fluxcd.io/substitute").peek() === "disabled"
  );
}
