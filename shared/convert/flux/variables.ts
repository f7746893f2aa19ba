/** Applies a Kustomization's `postBuild` to the objects of its folder, as far as that is possible offline. @module */
import { VARIABLE_NAME } from "../../api/mod.ts";
import { isObject, type JsonObject, stringifyJson } from "../../base/json/mod.ts";
import { Substitution } from "../../render/pipeline/mod.ts";
import { unlessEmpty } from "../conversion.ts";
import { ConversionError, Fields } from "../fields.ts";
import { getNamespacedName, type InputObject } from "../objects.ts";
import { type FluxCluster, type FluxNode, isFluxObject, type Substitute } from "./objects.ts";

const NAME = new RegExp(VARIABLE_NAME);
const CLUSTER_VARIABLE = "which only the cluster can read";
/** Matches the made-up value of a variable that only the cluster has, such as `placeholder-for-domain`. */
export const INVENTED_VALUE = /\bplaceholder-for(-[a-z\d]+)+/g;
/**
 * Matches the fields that select the files to deploy. A made-up value there would select no files, so a Flux object
 * gets no made-up values if such a field needs one.
 */
const SELECTING_FIELD = /^spec\.(path|components|sourceRef|chart|chartRef|url|ref)\b/;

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
  const isAlways = spec.string("postBuild.substituteStrategy") === "Always" || variables;
  const strategy = isAlways ? undefined : "WithVariables";
  return isAlways || variablesFrom ? { variables, variablesFrom, strategy, strict: false } as Substitute : undefined;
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
  const id = `${object.kind} ${namespace || "default"}/${name}`;
  cluster.externalConfigs.delete(id);
  cluster.configs.set(
    id,
    new Map(
      entries.map(([key, value]) => [key, isPublic && !`${value}`.includes("${") ? `${value ?? ""}` : undefined]),
    ),
  );
}

/** An object as its Kustomization applies it. */
export type Substituted = InputObject & Partial<Pick<FluxNode, "notes" | "problem" | "substitute">>;

/** A use of a variable that no known source sets. */
export interface UnsetVariable {
  name: string;
  /** The object, its file and its field. */
  place: string;
  /** Whether a Release substitutes the field, and so can look for the variable on the cluster. */
  isLive: boolean;
}

/** The variables of one Kustomization. Values of Secrets are never used. */
export class PostBuild {
  readonly settings: Substitute | undefined;
  readonly #cluster: FluxCluster;
  readonly #sources: string[];
  /** The sources whose keys are unknown. A root was given all that the cluster had, so it lacks no optional one. */
  readonly #unknown: string[];
  /** The value is undefined if only the cluster has it. */
  readonly #known = new Map<string, { value: string | undefined; source?: string }>();

  constructor({ spec, namespace, cluster }: FluxNode) {
    this.settings = readPostBuild(spec, namespace);
    this.#cluster = cluster;
    this.#sources = listConfigKeys(this.settings);
    this.#unknown = this.#sources.filter((key, i) =>
      !cluster.configs.has(key) && !(cluster.isFollowed && this.settings!.variablesFrom![i]!.optional)
    );
    for (const source of this.#sources) {
      for (const [name, value] of cluster.configs.get(source) ?? []) this.#known.set(name, { value, source });
    }
    for (const [name, value] of Object.entries(this.settings?.variables ?? {})) this.#known.set(name, { value });
  }

  /** Covers everything that the results for an object depend on. */
  get key(): string {
    const external = this.#sources.filter((key) => this.#cluster.externalConfigs.has(key));
    const { isFollowed, inventsVariables } = this.#cluster;
    return JSON.stringify([this.settings, this.#unknown, [...this.#known], external, isFollowed, inventsVariables]);
  }

  /** The sources that can gain a variable without a commit. */
  get liveSources(): string[] {
    const { configs, externalConfigs, isFollowed } = this.#cluster;
    return this.#sources.filter((key) =>
      !configs.has(key) || externalConfigs.has(key) || (isFollowed && key.startsWith("Secret "))
    );
  }

  /** Without any variable, Flux leaves every text as it is. */
  get #isIdle(): boolean {
    return this.settings?.strategy === "WithVariables" && this.#known.size + this.#unknown.length === 0;
  }

  /** Returns the variables that are needed and not set. @throws ConversionError for what any version of Flux refuses */
  check(objects: readonly InputObject[]): UnsetVariable[] {
    if (!this.settings || (this.#isIdle && this.liveSources.length === 0)) return [];
    for (const [name, { source = "postBuild.substitute" }] of this.#known) {
      if (!NAME.test(name)) {
        throw new ConversionError(`Flux refuses the key "${name}" of ${source} as a variable: rename it`);
      }
    }
    const variables = new Map([...this.#known].map(([name, { value = "x" }]) => [name, value.replaceAll("\n", "")]));
    const unset: UnsetVariable[] = [];
    for (const { object, location } of objects.filter(({ object }) => hasExpressions(object) && !isDisabled(object))) {
      const isFlux = isFluxObject(object);
      const describe = (path: string): string =>
        `${path} of ${object.kind} ${getNamespacedName(object).name} in ${location}`;
      new Substitution({
        variables,
        onMissing: (name, path) => {
          const isLive = !isFlux || (object.kind === "HelmRelease" && /^spec\.values\b/.test(path));
          if (isLive || !this.#isIdle && this.#unknown.length === 0) {
            unset.push({ name, place: describe(path), isLive });
          }
        },
        onError: (path, message, isInvalidExpression) => {
          const hasValues = listVariables(object).every((name) => this.#known.get(name)?.value !== undefined);
          const isCertain = isInvalidExpression || (isFlux && hasValues);
          if (isCertain && (this.#known.size > 0 || !this.settings!.strategy)) {
            throw new ConversionError(`${describe(path)} ${message}`);
          }
        },
      }).apply(object as never);
    }
    return unset;
  }

  /**
   * Substitutes inline variables and those of known ConfigMaps. If the values of a HelmRelease depend on the cluster, they
   * stay as they are for the Release to substitute.
   * @param required the variables without which Flux refuses the Kustomization, if only the cluster can tell
   */
  apply(input: Substituted, required?: string[]): Substituted {
    const { settings } = this;
    const { object } = input;
    const spec = object.kind === "HelmRelease" && isObject(object.spec) ? object.spec : undefined;
    const isChecked = Boolean(required && spec && !spec.kubeConfig);
    if (!settings || !(isChecked || hasExpressions(object)) || isDisabled(object)) return input;
    const inline = Object.entries(settings.variables ?? {});
    const inValues = listVariables(spec?.values);
    const keepsValues = isChecked || (this.#sources.length > 0 &&
      (inValues.some((name) => !Object.hasOwn(settings.variables ?? {}, name)) ||
        (this.#isIdle && stringifyJson(spec?.values ?? null).includes("$$"))));
    const result = this.#substitute(keepsValues ? { ...object, spec: { ...spec, values: null } } : object);
    const notes = [...input.notes ?? [], ...result.notes ?? []];
    if (!keepsValues) return { ...input, ...result, notes };
    const variables = unlessEmpty(Object.fromEntries(inline.filter(([name]) => inValues.includes(name))));
    return {
      ...input,
      ...result,
      notes,
      object: { ...result.object, spec: { ...result.object.spec as JsonObject, values: spec!.values ?? null } },
      substitute: { target: "Values", ...settings, variables, required },
    };
  }

  #substitute(object: JsonObject): Omit<Substituted, "location"> {
    if (this.#isIdle) return { object };
    const { isFollowed, externalConfigs } = this.#cluster;
    const notes: string[] = [];
    const variables = new Map<string, string>();
    const unreadable = new Map<string, string>();
    for (const name of listVariables(object)) {
      const { value, source } = this.#known.get(name) ?? {};
      const unknown = source ?? this.#unknown.join(" or ");
      if (value !== undefined) variables.set(name, value.replaceAll("\n", ""));
      else if (unknown) unreadable.set(name, `${unknown}, ${CLUSTER_VARIABLE}`);
      if (!source || value === undefined) continue;
      const later = this.#sources.slice(this.#sources.lastIndexOf(source)).filter((key) => this.#unknown.includes(key));
      const assumption = later.length > 0 ? `, assuming that it is not also set in ${later.join(" or ")}` : "";
      if (!isFollowed) notes.push(`the variable ${name} is fixed at its value in ${source}${assumption}`);
      else if (externalConfigs.has(source)) {
        notes.push(`the variable ${name} has the value that convoy bootstrap found in ${source}`);
      } else if (assumption) notes.push(`the variable ${name} is read from ${source}${assumption}`);
    }
    const run = (unreadable: ReadonlyMap<string, string>) => {
      const errors: { path: string; message: string }[] = [];
      const substituted = new Substitution({
        variables,
        unreadable,
        onMissing(name) {
          if (!isFollowed) notes.push(`the variable ${name} is not set, so it is empty as in Flux`);
        },
        onError: (path, message) => errors.push({ path, message }),
      }).apply(object as never);
      return { substituted, errors };
    };
    let result = run(unreadable);
    if (this.#cluster.inventsVariables && result.errors.length > 0) {
      const isSelecting = isFluxObject(object) && result.errors.some(({ path }) => SELECTING_FIELD.test(path));
      const text = stringifyJson(object);
      for (const name of isSelecting ? [] : unreadable.keys()) {
        const usesDefault = !this.#known.has(name) && !new RegExp(`\\$\\{#?${name}(?!\\w|:?[=?+-])`).test(text);
        if (!usesDefault) {
          variables.set(name, `placeholder-for-${name.toLowerCase().split("_").filter(Boolean).join("-")}`);
        }
      }
      if (!isSelecting) result = run(new Map());
    }
    const { substituted, errors: [error] } = result;
    const problem = error &&
      `${error.path} ${error.message}: write the value in the manifest or in postBuild.substitute`;
    return { object: isObject(substituted) ? substituted : object, notes, problem };
  }
}

/** Whether a conversion error says that the object needs a variable whose value only the cluster has. */
export function needsClusterVariable(error: string): boolean {
  return error.includes(CLUSTER_VARIABLE);
}

function hasExpressions(object: JsonObject): boolean {
  return /\$[{$]/.test(stringifyJson(object));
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
