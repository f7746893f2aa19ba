/** Finds what Argo CD reaches from its first Applications and ApplicationSets. @module */
import { posix } from "node:path";
import { cloneJson, isObject, type JsonObject, stringifyJson } from "../../base/json/mod.ts";
import { tryDecodeText } from "../../base/text/mod.ts";
import { isUnsafeEntry } from "../../render/artifact/mod.ts";
import { decodeSourceFile, RenderError, type RenderSettings } from "../../render/pipeline/mod.ts";
import { convertApplication, PluginError } from "../argocd/application/application.ts";
import { generateApplications } from "../argocd/application_set/generate.ts";
import { Clusters } from "../argocd/clusters.ts";
import { getConfigurationType, isReplaced, PARAMETERS } from "../argocd/kinds.ts";
import { type BuiltFolder, isEmptyBuild, isWithin, MANIFEST } from "../checkout.ts";
import { Conversion, type Spec } from "../conversion.ts";
import { describeRenderError } from "../credentials.ts";
import { ConversionError, Fields } from "../fields.ts";
import { Names } from "../names.ts";
import { getNamespacedName, getObjectKey, type InputObject } from "../objects.ts";
import type { Following } from "./following.ts";

/** An Application, ApplicationSet or AppProject. */
export interface Entry extends InputObject {
  parent?: Entry | undefined;
  /**
   * Any Applications or ApplicationSets besides `parent` that apply or generate this object, as `KIND NAMESPACE/NAME`.
   */
  otherParents?: string[];
  children: Entry[];
  /** For each source that renders Argo CD's objects, by the suffix of its Release, whether it renders others too. */
  holders: Map<string, { hasOthers: boolean }>;
  notes: string[];
  /** Why its children are unknown. */
  problem?: string;
  /** An ApplicationSet with only those generators that need a ReleaseSet. */
  remainder?: JsonObject | undefined;
  /** Whether only its name is known, because its parent has a problem. Its Releases stay as they are. */
  isKept?: boolean;
  /** Whether one of its folders installs Argo CD. */
  installsTool?: boolean;
}

export interface ArgoTree {
  roots: Entry[];
  entries: Entry[];
  /** The ConfigMaps with settings, and the Secrets of repositories and clusters. */
  configuration: InputObject[];
  /** The namespace of Argo CD, if it is known. */
  namespace: string | undefined;
}

/** Stops a tree in which each level generates new names. */
const MAX_DEPTH = 32;
const MAX_ENTRIES = 20_000;
/**
 * The maximum number of Applications that an ApplicationSet may generate. The Release that follows the repository could
 * not store more child Releases than this, so a larger set fails before its templates are rendered.
 */
const MAX_GENERATED = 12_000;
/**
 * Matches the `kind` line of an object of Argo Workflows, Rollouts or Events. These projects share their API group with
 * Argo CD. The match starts right after `apiVersion: argoproj.io/v1alpha1`.
 */
const OTHER_ARGO_KIND = /["']?\r?\n *kind: (Cluster|Cron)?(Workflow|Rollout|Analysis|Experiment|Event|Sensor)\w*\r?\n/;
/** Only a source with such a text can render an object that configures Argo CD. */
const MENTIONS_ARGO = new RegExp(
  String.raw`argoproj\.io\\?\/(v1alpha1(?!${OTHER_ARGO_KIND.source})|secret-type)|\bargocd-cm\b`,
);
/** Argo CD's manifests or chart, as a remote resource of a kustomization. */
const REMOTE_TOOL = /\/argoproj\/argo-cd(\.git)?\/.*manifests\/(?!crds)|^chart argo-cd$/;
/** A line in the dependencies of a chart. */
const TOOL_CHART = /\bname"?:\s*["']?argo-cd["']?\s*(?=[,}#]|$)/;
/** The entries of Argo CD's Secrets that are no credentials. */
const PUBLIC_KEYS = ["name", "server", "url", "type", "project", "namespaces", "enableOCI", "insecureOCIForceHttp"];
/**
 * The files that show which tool renders a folder. Kustomizations come first, because one can include the chart that is
 * next to it.
 */
const TOOL_FILES = [
  ["kustomization.yaml", "Kustomize"],
  ["kustomization.yml", "Kustomize"],
  ["Kustomization", "Kustomize"],
  ["Chart.yaml", "Helm"],
] as const;

export async function findTree(following: Following): Promise<ArgoTree> {
  return await new TreeWalker(following).walk();
}

class TreeWalker {
  readonly #entries = new Map<string, Entry>();
  readonly #configuration = new Map<string, InputObject>();
  /** The configuration that each entry has rendered. */
  readonly #configured = new Map<Entry, InputObject[]>();
  readonly #paths = new Map<Entry, string[]>();

  readonly #namespace: string | undefined;

  constructor(private readonly following: Following) {
    const objects = following.external.map(({ object }) => object);
    // Without its settings, Argo CD is assumed to run next to its first object, so that adding them renames nothing.
    const neighbor = objects.find((object) => getConfigurationType(object) === "settings") ?? objects.find(isReplaced);
    this.#namespace = (neighbor && getNamespacedName(neighbor).namespace) || undefined;
  }

  async walk(): Promise<ArgoTree> {
    const roots = this.#add(this.following.external, undefined);
    const queue = [...roots];
    while (queue.length > 0) {
      // A generator may read a cluster Secret that an Application applies.
      const [entry] = queue.splice(Math.max(0, queue.findIndex((one) => !readsClusters(one))), 1) as [Entry];
      if (entry.object.kind === "AppProject" || entry.isKept) continue;
      await this.#expand(entry);
      queue.push(...entry.children);
    }
    const entries = [...this.#entries.values()];
    for (const entry of entries.filter((one) => isHolder(one) && !one.problem)) this.#remember(entry);
    return { roots, entries, configuration: [...this.#configuration.values()], namespace: this.#namespace };
  }

  async #expand(entry: Entry): Promise<void> {
    let found = await this.#find(entry);
    // An Application that applies itself is taken from its own render.
    const own = entry.parent
      ? undefined
      : found.find(({ object }) => getObjectKey(object) === getObjectKey(entry.object));
    if (own) {
      Object.assign(entry, { object: own.object, location: own.location });
      if (!entry.problem) found = await this.#find(entry);
    }
    entry.children = this.#add(found, entry);
  }

  /** Returns Argo CD's objects that the entry applies or generates, or else those of its last successful build. */
  async #find(entry: Entry): Promise<readonly InputObject[]> {
    try {
      this.following.refusals.checkBuild(entry);
      if (countAncestors(entry) > MAX_DEPTH) {
        throw new ConversionError(`it is nested more than ${MAX_DEPTH} levels deep`);
      }
      const found = await (isSet(entry) ? this.#generate(entry) : this.#build(entry));
      if (this.#entries.size + found.length > MAX_ENTRIES) {
        throw new ConversionError(`the root would have more than ${MAX_ENTRIES} applications`);
      }
      return found;
    } catch (error) {
      if (!(error instanceof ConversionError || error instanceof RenderError)) throw error;
      entry.problem = error instanceof RenderError ? describeRenderError(error) : error.message;
      return this.#keepOutline(entry);
    }
  }

  async #generate(entry: Entry): Promise<InputObject[]> {
    const { following } = this;
    const configuration = [...this.#configuration.values()].map(({ object }) => object);
    const parameters = configuration.find((object) => getNamespacedName(object).name === PARAMETERS)?.data;
    const { applications, remainder, problem, notes, files } = await generateApplications(entry.object, {
      findFiles: (url, revision) => following.isFollowed(url, revision) ? following.checkout : undefined,
      clusterSecrets: configuration.filter((object) => getConfigurationType(object) === "cluster"),
      parameters: isObject(parameters) ? parameters : {},
      maxApplications: MAX_GENERATED,
      runChart: (job) => following.checkout.runChart(job),
      awaitTimeSlice: async () => await following.clock.awaitTimeSlice?.(),
    });
    entry.notes.push(...notes);
    this.#paths.set(entry, files);
    entry.remainder = remainder;
    const found = applications.map((object) => withNamespace({ object, location: entry.location }, entry.object));
    if (problem === undefined) return found;
    entry.problem = problem;
    const keys = new Set(found.map(({ object }) => getObjectKey(object)));
    return [...found, ...this.#keepOutline(entry).filter(({ object }) => !keys.has(getObjectKey(object)))];
  }

  #keepOutline(entry: Entry): readonly InputObject[] {
    const outline = this.following.recall(entry);
    if (outline) this.following.remember(entry, outline);
    return outline?.objects ?? [];
  }

  async #build(entry: Entry): Promise<InputObject[]> {
    const found: InputObject[] = [];
    entry.holders.clear();
    const sources = this.#listOwnSources(entry);
    for (const { suffix, path, render } of sources) {
      const built = await this.following.checkout.build(path, render, { convertedKind: "Application" }, {
        mentions: MENTIONS_ARGO,
      })
        .catch((error) => this.#ignoreLeafError(entry, path, error));
      const objects = built.objects.map((input) => withNamespace(input, entry.object));
      entry.installsTool ||= await this.#installsTool(path, built);
      const replaced = objects.filter(({ object }) => isReplaced(object));
      found.push(...replaced, ...objects.filter(({ object }) => getConfigurationType(object)));
      if (replaced.length === 0) continue;
      this.#paths.getOrInsert(entry, []).push(
        path,
        ...[...built.files ?? []].filter((file) => !isWithin(file, `/${path}`)),
      );
      entry.holders.set(suffix, { hasOthers: built.skipped.length > 0 || objects.length > replaced.length });
      if (built.skipped.length > 0) {
        entry.notes.push(`remote resources were not searched for Applications: ${built.skipped[0]}`);
      }
    }
    if (found.length === 0) await this.#refuseEmpty(entry, sources);
    return found;
  }

  async #installsTool(path: string, { objects, skipped }: BuiltFolder): Promise<boolean> {
    const chart = await this.following.checkout.file(posix.join(path, "Chart.yaml"))?.read();
    const dependencies = (chart && tryDecodeText(chart))?.split(/^dependencies:/m)[1] ?? "";
    return dependencies.split("\n").some((line) => TOOL_CHART.test(line)) ||
      skipped.some((name) => REMOTE_TOOL.test(name)) ||
      objects.some(({ object }) =>
        object.kind === "ArgoCD" ||
        object.kind === "StatefulSet" && getNamespacedName(object).name.endsWith("argocd-application-controller")
      );
  }

  /** Automated sync does not prune all objects of an Application, so the children of an empty parent stay. */
  async #refuseEmpty(entry: Entry, sources: readonly { path: string; render: RenderSettings }[]): Promise<void> {
    const { prune, allowEmpty } = new Fields(entry.object).object("spec.syncPolicy.automated") ?? {};
    if (!prune || allowEmpty || sources.length === 0 || !this.following.recall(entry)) return;
    for (const { path, render } of sources) {
      if (!isEmptyBuild(await this.following.checkout.build(path, render))) return;
    }
    throw new ConversionError(
      "it renders no objects, so Argo CD keeps its Applications: remove it, or set spec.syncPolicy.automated.allowEmpty",
    );
  }

  /** The Release of a source without Applications reports its own errors. */
  async #ignoreLeafError(entry: Entry, path: string, error: unknown): Promise<BuiltFolder> {
    if (!(error instanceof RenderError) || this.following.recall(entry)) throw error;
    for (const file of this.following.checkout.listFiles(path).filter((file) => MANIFEST.test(file.path))) {
      const data = await file.read().catch((cause) => isUnsafeEntry(cause) ? new Uint8Array() : Promise.reject(cause));
      const text = decodeSourceFile({ path: file.path, data });
      if (MENTIONS_ARGO.test(text) && /\bkind"?:\s*["']?Application(Set)?\b/.test(text)) throw error;
    }
    return { objects: [], skipped: [] };
  }

  /** Returns the sources that deploy a folder of the followed branch to Argo CD's own cluster. */
  #listOwnSources({ object }: Entry): { suffix: string; path: string; render: RenderSettings }[] {
    const { following } = this;
    const nameSource = (_kind: string, { url, ref }: Spec & { url: string }): string => {
      const { branch, name = ref ? undefined : "HEAD" } = (ref ?? {}) as { branch?: string; name?: string };
      return following.isFollowed(url, branch ?? name ?? "") ? "own" : "other";
    };
    try {
      const fields = new Fields(cloneJson(object));
      const context = {
        addSource: nameSource,
        isFollowed: (url: string, revision: string) => following.isFollowed(url, revision),
        settings: { ignore: [], namespace: this.#namespace },
        plugins: following.root.settings.plugins,
      };
      const { destination, releases } = convertApplication(fields, context);
      const clusters = this.#readClusters();
      if (clusters.resolve(destination, fields).name !== clusters.local.name) return [];
      return releases.flatMap(({ suffix, spec }) => {
        const git = new Fields(spec).at("source.git");
        const path = git.string("path") ?? ".";
        return git.peek("repository") === "own" ? [{ suffix, path, render: withLocalValues(path, spec.render) }] : [];
      });
    } catch (error) {
      throw error instanceof PluginError ? explainPlugin(following, error) : error;
    }
  }

  #readClusters(): Clusters {
    const clusters = new Clusters(this.following.options.cluster);
    for (const { object } of this.#configuration.values()) {
      try {
        if (getConfigurationType(object) === "cluster") {
          clusters.convert(new Conversion(object, undefined, new Names()));
        }
      } catch (error) {
        // The conversion of the Secret reports it.
        if (!(error instanceof ConversionError)) throw error;
      }
    }
    return clusters;
  }

  /** Returns the new entries. The repository's configuration replaces that from the cluster. */
  #add(objects: readonly InputObject[], parent: Entry | undefined): Entry[] {
    const added: Entry[] = [];
    for (const input of objects) {
      const key = getObjectKey(input.object);
      const existing = this.#entries.get(key);
      if (getConfigurationType(input.object)) {
        this.#configuration.set(key, input);
        if (parent) this.#configured.getOrInsert(parent, []).push(input);
      } else if (existing?.object.kind === "AppProject" && !existing.parent) Object.assign(existing, input);
      else if (existing && existing !== parent) {
        const other = parent ? getObjectKey(parent.object) : "the root";
        (existing.otherParents ??= []).push(other);
        existing.notes.push(`${other} also applies it, and that copy is not converted`);
      } else if (!existing && isReplaced(input.object)) {
        const isKept = Boolean(parent?.problem) && !input.object.spec;
        added.push(
          this.#entries.getOrInsert(key, { ...input, parent, children: [], holders: new Map(), notes: [], isKept }),
        );
      }
    }
    return added;
  }

  /** Keeps the children that lead to others, and the names and waves of the rest. */
  #remember(entry: Entry): void {
    const children = entry.children.map((child) => {
      const { apiVersion, kind, metadata } = child.object;
      const isNeeded = isHolder(child) || kind === "AppProject";
      return {
        location: child.location,
        object: isNeeded ? child.object : { apiVersion, kind, metadata } as JsonObject,
      };
    });
    const own = entry.parent || !entry.location ? [] : [{ location: entry.location, object: entry.object }];
    const configuration = (this.#configured.get(entry) ?? []).map(withoutCredentials);
    this.following.remember(entry, {
      objects: [...own, ...children, ...configuration],
      skipped: [],
      paths: this.#paths.get(entry) ?? [],
    });
  }
}

/**
 * Returns the error for an Application that uses a plugin. If its folder has a kustomization or a chart, the error
 * suggests the matching `--plugin` option.
 */
export function explainPlugin(following: Following, { source, message }: PluginError): ConversionError {
  const [name, path, url, revision] = ["plugin.name", "path", "repoURL", "targetRevision"]
    .map((field) => String(source.peek(field) ?? ""));
  const isReadable = name && following.isFollowed(url!, revision || "HEAD");
  const [, type] = TOOL_FILES.find(([file]) => isReadable && following.checkout.file(posix.join(path!, file))) ?? [];
  if (!type) return new ConversionError(message);
  return new ConversionError(
    `${source.path}.plugin: Convoy runs no render plugins. If ${name} only runs ${type}, ` +
      `pass --plugin ${name}=${type} to convoy bootstrap --from or convoy plan --local. ` +
      "Otherwise render in CI, and publish to Git or OCI",
  );
}

function isSet({ object }: InputObject): boolean {
  return object.kind === "ApplicationSet";
}

function readsClusters(entry: InputObject): boolean {
  return isSet(entry) && stringifyJson(entry.object).includes('"clusters":');
}

function isHolder(entry: Entry): boolean {
  return isSet(entry) || entry.holders.size > 0 || entry.children.length > 0;
}

function countAncestors({ parent }: Entry): number {
  return parent ? 1 + countAncestors(parent) : 0;
}

/** Puts a child without a namespace where its parent deploys or generates it. */
function withNamespace(child: InputObject, parent: JsonObject): InputObject {
  const namespace = getNamespacedName(child.object).namespace ||
    (parent.kind === "Application" && new Fields(parent).string("spec.destination.namespace")) ||
    getNamespacedName(parent).namespace;
  return { ...child, object: { ...child.object, metadata: { ...child.object.metadata as JsonObject, namespace } } };
}

/** Rewrites the `$values/` paths that are on the followed branch, because a build reads only one repository. */
function withLocalValues(path: string, render: unknown): RenderSettings {
  const settings = render as RenderSettings;
  const { valuesRepository, valuesFiles = [], ...helm } = settings.helm ?? {};
  if (valuesRepository !== "own") return settings;
  const toRoot = path.split("/").filter((part) => part && part !== ".").map(() => "../").join("");
  const local = valuesFiles.map((file) => file.replace(/^\$values\//, toRoot));
  return { ...settings, helm: { ...helm, valuesFiles: local } } as RenderSettings;
}

function withoutCredentials({ object, location }: InputObject): InputObject {
  if (object.kind !== "Secret") return { object, location };
  const mask = (data: unknown): JsonObject =>
    Object.fromEntries(
      Object.entries(isObject(data) ? data : {}).map((
        [key, value],
      ) => [key, PUBLIC_KEYS.includes(key) ? value : "set"]),
    );
  return { object: { ...object, data: mask(object.data), stringData: mask(object.stringData) }, location };
}
