/** Converts an ApplicationSet's template, for one set of parameters, to ReleaseSets or Releases. @module */
import { selectsCluster } from "../../../../api/releaseset/mod.ts";
import { unlessThrown } from "../../../../base/errors/mod.ts";
import { equalJson, isObject, type JsonObject, type JsonValue } from "../../../../base/json/mod.ts";
import { locateScalars, parseYaml, YamlError } from "../../../../base/yaml/mod.ts";
import { mergePatch } from "../../../../kube/patch/mod.ts";
import { Conversion } from "../../../conversion.ts";
import { removeCredentials } from "../../../credentials.ts";
import { Fields } from "../../../fields.ts";
import { createName, Names } from "../../../names.ts";
import { convertApplication } from "../../application/application.ts";
import type { ClusterReference } from "../../clusters.ts";
import type { WindowSubject } from "../../sync_windows/mod.ts";
import { addGitRepository } from "../../application/location.ts";
import { lookUp, type Parameters, type SetContext } from "./parameters.ts";
import { Match, matchPattern } from "../../patterns.ts";
import { hasGeneratedValue, NeedsExpansion, type Placeholders, selectKey } from "../../placeholders.ts";
import { addListingRepository, HEAD_REF } from "./pull_request_sources.ts";
import { CASCADE } from "../generate.ts";

/** A Release or ReleaseSet whose strings still have placeholders. */
export interface Draft {
  /** The Application's name. */
  name: string;
  /** The Application's name without its placeholders. */
  title: string;
  /** Distinguishes the sources of one Application. */
  suffix: string;
  parameters: Parameters;
  /** The destination, unless the parameters select clusters. */
  cluster: ClusterReference | undefined;
  metadata: JsonObject;
  spec: JsonObject;
  subject: WindowSubject;
  /** The URL of the Git source, if it is known. */
  repoURL: string | undefined;
  /** The names of the parameters that the template reads from `vars`. */
  variables: ReadonlySet<string>;
  /** The name of the Git or pull request generator's repository. */
  itemRepository: string | undefined;
}

/** The fields of an Application that are booleans or numbers. */
const SETTING =
  /^(enabled|prune|selfHeal|allowEmpty|limit|factor|recurse|revisionHistoryLimit|count|skip[A-Z]\w+|force[A-Z]\w+|ignoreMissing\w+|passCredentials)$/;
/** The start of a URL that stands for a GitRepository which the user has to create. */
const UNKNOWN_URL = "https://unknown.invalid/";

/** @param set the ApplicationSet's spec, which gets the report */
export function createDrafts(set: Fields, template: JsonObject, parameters: Parameters, context: SetContext): Draft[] {
  const variables = new Set<string>();
  const { placeholders } = context;
  const object = renderApplication(
    set,
    template,
    (name) => readParameter(name, parameters, variables, context),
    context,
  );
  // Generated Applications are in the namespace of their ApplicationSet.
  if (isObject(object.metadata)) object.metadata.namespace = context.namespace;
  const application = new Conversion(object, undefined, new Names());
  const { fields } = application;
  const sources = fields.has("spec.sources")
    ? new Fields(fields.peek("spec.sources")).items()
    : [fields.at("spec.source")];
  const settings = sources.map((source) => source.peek()).filter(isObject);
  const listing = parameters.pullRequests && addListingRepository(settings, parameters, context);
  for (const source of settings) {
    fixRepository(source, set, parameters, context);
    markTypedValues(source["helm"], set, context);
  }
  if (hasGeneratedValue([fields.peek("spec.syncPolicy.syncOptions"), fields.peek("spec.ignoreDifferences")])) {
    throw new NeedsExpansion("syncOptions or ignoreDifferences has a generated value");
  }
  const name = fields.requireString("metadata.name");
  const names = listNames(name, parameters, context);
  const urls = new Map<string, string>();
  const { releases, ...subject } = convertApplication(fields, {
    ...context,
    updaters: context.updaters?.filter(({ pattern }) =>
      names.some((one) => matchPattern(pattern, one) !== Match.None)
    ) ?? [],
    addSource(kind, spec, repoURL) {
      if (spec.url.startsWith(UNKNOWN_URL)) return spec.url.slice(UNKNOWN_URL.length);
      const isHead = equalJson(spec["ref"], { name: HEAD_REF });
      const name = listing && isHead ? listing : context.addSource(kind, spec, repoURL);
      urls.set(name, spec.url);
      return name;
    },
  });
  const { destination } = subject;
  const target = destination.server ?? destination.name;
  if (parameters.clusters ? !placeholders.find(target)?.isCluster : hasGeneratedValue(target)) {
    throw new NeedsExpansion("the destination is not the cluster generator's cluster or a fixed one");
  }
  const cluster = parameters.clusters
    ? undefined
    : context.clusters.resolve(destination, fields.at("spec.destination"));
  const metadata = Object.fromEntries(
    Object.entries(application.copyMetadata()).filter(([, map]) => map),
  ) as JsonObject;
  application.ignoreBookkeeping();
  // No parent syncs a generated Application, and the other annotation tunes Argo CD's cache.
  for (const key of ["sync-wave", "manifest-generate-paths"]) {
    fields.at("metadata.annotations").key(`argocd.argoproj.io/${key}`).ignore("");
  }
  const readable = (text: string): string => placeholders.replace(text, ({ cel }) => `\${{ ${cel} }}`);
  for (const { path, reason, impact } of fields.listDropped()) {
    set.report(path.replace(/^(spec|metadata)\b/, "spec.template.$&"), readable(reason), impact);
  }
  for (const { path, reason, impact } of fields.notes) {
    set.note(["template", path].filter(Boolean).join(".").replace(/\[.*/, ""), readable(reason), impact);
  }
  const { repoURL, revision: targetRevision } = parameters.git ?? {};
  const itemRepository = listing ?? (repoURL &&
    addGitRepository(new Fields({ repoURL, targetRevision: targetRevision ?? null }), context));
  const title = placeholders.replace(name, () => "");
  return releases.map(({ suffix, spec }) => {
    const repoURL = urls.get(new Fields(spec).string("source.git.repository") ?? "");
    return { name, title, suffix, parameters, cluster, metadata, spec, subject, repoURL, variables, itemRepository };
  });
}

/** Returns the name for each element of a list. Placeholders for other values remain. */
function listNames(name: string, { items }: Parameters, { placeholders }: SetContext): string[] {
  return items?.map((item) =>
    placeholders.replace(name, ({ cel }, placeholder) => {
      const key = Object.keys(item).find((key) => selectKey("item", key).cel === cel);
      return key === undefined ? placeholder : String(item[key]);
    })
  ) ?? [name];
}

/** A parameter that a merge generator replaces for some clusters becomes a variable. */
function readParameter(
  name: string,
  parameters: Parameters,
  used: Set<string>,
  context: SetContext,
): JsonValue | undefined {
  const base = lookUp(parameters, name);
  const layers = parameters.layers?.filter(({ values }) => values.has(name)) ?? [];
  if (layers.length === 0) return base;
  const all = [base, ...layers.map(({ values }) => values.get(name))];
  if (all.some((value) => typeof value === "object")) {
    throw new NeedsExpansion(`a merge generator replaces all of ${name}`);
  }
  used.add(name);
  const constant = all.every((value) => value === base) ? String(base) : undefined;
  return context.placeholders.create({ ...selectKey("vars", toVariableName(name, parameters)), constant });
}

export function toVariableName(name: string, { values, layers = [] }: Parameters): string {
  const short = name.replace(/^values\./, "");
  return [values, ...layers.map((layer) => layer.values)].some((map) => map.has(short)) ? name : short;
}

export function renderApplication(
  set: Fields,
  template: JsonObject,
  lookup: (name: string) => JsonValue | undefined,
  { renderer }: SetContext,
): JsonObject {
  let object = renderer.render(template, lookup) as JsonObject;
  try {
    const text = renderer.render(set.string("templatePatch") ?? "", lookup) as string;
    const patch = parseYaml(markPlainScalars(text, renderer.placeholders, isTypedInPatch)).value ?? {};
    object = mergePatch(object, isObject(patch) ? patch : set.fail("templatePatch", "must be a map")) as JsonObject;
  } catch (error) {
    if (error instanceof YamlError) set.fail("templatePatch", "does not produce valid YAML");
    throw error;
  }
  const fields = new Fields(object, "spec.template");
  const metadata = fields.object("metadata") ?? {};
  if (!set.boolean("syncPolicy.preserveResourcesOnDeletion") && fields.strings("metadata.finalizers").length === 0) {
    metadata["finalizers"] = [CASCADE];
  }
  // No namespace has this name, so the manifests must name their own.
  if (fields.peek("spec.destination.namespace") === "*") delete fields.object("spec.destination")!["namespace"];
  // With RollingSync, the ApplicationSet controller starts the syncs.
  if (set.peek("strategy.type") === "RollingSync" && !fields.has("spec.syncPolicy.automated")) {
    return mergePatch(object, { spec: { syncPolicy: { automated: { enabled: true } } } }) as JsonObject;
  }
  return object;
}

/** Replaces the placeholders in a source's URL and Git revision, because those belong to a source object. */
function fixRepository(source: JsonObject, set: Fields, parameters: Parameters, context: SetContext): void {
  const { placeholders, clusters: { list } } = context;
  const unknown: string[] = [];
  const original = { ...source };
  const keys = source["chart"] ? ["repoURL"] : ["repoURL", "targetRevision"];
  const written = keys.map((key) => placeholders.replace(String(source[key]), ({ cel }) => cel));
  const selected = list.filter(({ name, labels }) =>
    selectsCluster(parameters.clusters, { metadata: { name, labels } })
  );
  for (const key of keys) {
    if (typeof source[key] !== "string") continue;
    const fix = (text: string): string =>
      placeholders.replace(text, ({ constant, evaluate, annotation, label }) => {
        if (constant !== undefined) return fix(constant);
        const found = new Set((selected.length > 0 ? selected : list).flatMap((cluster) => evaluate?.(cluster) ?? []));
        if (!evaluate || found.size > 1) throw new NeedsExpansion(`the Applications differ in their ${key}`);
        const [value] = found;
        const from = annotation ? `annotation ${annotation}` : `label ${label}`;
        if (value === undefined) unknown.push(from);
        else set.note("template", `${key} was copied from the cluster ${from}: Convoy does not follow changes to it`);
        return value ?? "";
      });
    source[key] = fix(source[key]);
  }
  if (unknown.length === 0) return;
  if (String(source["repoURL"]).startsWith("oci://")) throw new NeedsExpansion("the OCI source depends on the cluster");
  const name = createName([unknown[0]!.split(" ")[1]!.replace(/.url$/i, "")], written.join());
  const url = hasGeneratedValue(original["repoURL"]) ? "" : ` for ${removeCredentials(String(original["repoURL"]))}`;
  set.report(
    "spec.template",
    `the input has no cluster Secret with the ${
      unknown.join(" and the ")
    }, so nothing is deployed until you create the ` +
      `${source["chart"] ? "HelmRegistry" : "GitRepository"} ${name}${url}, or import again with the cluster Secrets`,
  );
  source["repoURL"] = UNKNOWN_URL + name;
  if (!source["chart"]) delete source["targetRevision"];
}

/** @throws NeedsExpansion for a boolean or number that the conversion has to know */
function isTypedInPatch(path: readonly string[]): boolean {
  if (path.includes("valuesObject")) return true;
  if (!SETTING.test(path.at(-1) ?? "") || path[0] !== "spec") return false;
  throw new NeedsExpansion(`templatePatch sets ${path.join(".")} to a generated value`);
}

/** Gives the unquoted scalars of YAML text the type that they have after substitution. */
function markPlainScalars(
  yaml: string,
  placeholders: Placeholders,
  isTyped: (path: readonly string[]) => boolean,
): string {
  // Parsing reports invalid text.
  const scalars = unlessThrown(YamlError, () => [...locateScalars(yaml)]) ?? [];
  return scalars.reduceRight((result, { path, role, style, text, start, end }) => {
    // Other text around a placeholder makes it a string.
    const sample = placeholders.replace(text, ({ isCluster }) => isCluster ? "x" : "0");
    if (role === "key" || style !== "plain" || sample === text || !/^[-+]?\d*(\.\d*)?$/.test(sample)) return result;
    if (!isTyped(path)) return result;
    const cel = placeholders.toCel(text);
    const marked = placeholders.create({ ...placeholders.find(text), cel, typed: `fromYaml(${cel})` });
    return result.slice(0, start) + marked + result.slice(end);
  }, yaml);
}

/** Argo CD substitutes before it parses Helm values and parameters, so an unquoted value may not be a string. */
function markTypedValues(helm: JsonValue | undefined, set: Fields, { placeholders }: SetContext): void {
  if (!isObject(helm)) return;
  const mark = (placeholder: string, typed: (cel: string) => string): string => {
    const expression = placeholders.find(placeholder);
    return !expression || expression.isCluster
      ? placeholder
      : placeholders.create({ ...expression, typed: typed(expression.cel) });
  };
  if (typeof helm["values"] === "string") {
    helm["values"] = markPlainScalars(helm["values"], placeholders, (path) => path.length > 0);
  }
  for (const parameter of [helm["parameters"]].flat().filter(isObject)) {
    if (parameter["forceString"] || typeof parameter["value"] !== "string") continue;
    if (
      hasGeneratedValue(parameter["value"]) &&
      /^[-+\d]*$/.test(placeholders.replace(parameter["value"], ({ isCluster }) => isCluster ? "x" : ""))
    ) {
      const name = placeholders.replace(String(parameter["name"]), ({ cel }) => cel);
      set.note("template", `the Helm parameter ${name} stays a string if it is negative or has seven or more digits`);
    }
    parameter["value"] = mark(
      parameter["value"],
      (cel) => `${cel}.matches('^(true|false|0|[1-9][0-9]{0,5})$') ? fromYaml(${cel}) : dyn(${cel})`,
    );
  }
}
