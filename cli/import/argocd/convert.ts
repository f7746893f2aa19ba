/** Converts the discovered objects, children before their parents. @module */
import { cloneJson, type JsonObject } from "../../../shared/base/json/mod.ts";
import type { Conversion, OutputObject } from "../../../shared/convert/conversion.ts";
import { ConversionError } from "../../../shared/convert/fields.ts";
import type { Importer } from "../importer.ts";
import { getNamespacedName, type InputObject } from "../../../shared/convert/objects.ts";
import type { Marker } from "../markers.ts";
import { Names } from "../../../shared/convert/names.ts";
import { getWave, removeChildren, WAVE_ANNOTATION } from "../../../shared/convert/argocd/app_of_apps.ts";
import { convertApplication, PluginError } from "../../../shared/convert/argocd/application/application.ts";
import { convertApplicationSet } from "./application_set/mod.ts";
import { Clusters } from "../../../shared/convert/argocd/clusters.ts";
import type { Settings } from "../../../shared/convert/argocd/context.ts";
import type { ArgoContext } from "./context.ts";
import { Discovery, type Entry } from "./discovery.ts";
import { isSyncedAndEmpty, useApplicationStatus } from "../../../shared/convert/argocd/live_status.ts";
import { getConfigurationType } from "../../../shared/convert/argocd/kinds.ts";
import { LocalFolders } from "./local_folders.ts";
import { convertImages } from "./application/image_updater.ts";
import { withFolder } from "./local_sources.ts";
import { convertProject, type UsedSource } from "./project.ts";
import { Repositories } from "../../../shared/convert/argocd/repositories.ts";
import { reportAssumptions, reportRenderAssumptions } from "./assumptions.ts";
import { reportDeleteHooks } from "./delete_hooks.ts";
import { type ApplicationRef, readImageUpdater } from "../../../shared/convert/argocd/image_rules.ts";
import { convertSettings } from "./settings/mod.ts";
import { addRelease, convertWindows } from "../../../shared/convert/argocd/sync_windows/mod.ts";
import { reportUnreadObjects } from "./unread_objects.ts";
import { readUpdateComments, reportUpdateComments } from "./update_comments.ts";
import { compact } from "../../../shared/convert/argocd/values.ts";

const MAX_DEPENDENCIES = 100;
const SYNC_OPTIONS = "argocd.argoproj.io/sync-options";

export class Converter {
  #settings: Settings = { ignore: [] };
  #markers: Marker[] = [];
  #projects: JsonObject[] = [];
  readonly #updaters = new Map<InputObject, ApplicationRef[]>();
  readonly #projectNames = new Names();
  readonly #repositories = new Repositories();
  readonly #clusters: Clusters;
  readonly #folders: LocalFolders;
  readonly #discovery: Discovery;
  /** The Releases that replace each entry whose conversion has started, or undefined if it failed. */
  readonly #results = new Map<Entry, OutputObject[] | undefined>();
  readonly #sourcesByProject = new Map<string, Map<string, UsedSource>>();

  constructor(private readonly importer: Importer) {
    this.#clusters = new Clusters(importer.options.cluster);
    this.#folders = new LocalFolders(importer.input.checkouts);
    this.#discovery = new Discovery(importer, this.#folders);
  }

  async run(): Promise<void> {
    await this.#discovery.run();
    const { entries, configuration } = this.#discovery;
    const configMaps = configuration.filter(({ object }) => getConfigurationType(object) === "settings");
    this.#settings = await convertSettings(this.importer, this.#folders, configMaps, entries);
    // Only a ConfigMap from the cluster is certain to have the namespace in which Argo CD runs.
    const stored = configMaps.find(({ object }) => (object.metadata as JsonObject).uid);
    this.#settings.namespace = stored && getNamespacedName(stored.object).namespace;
    this.#markers = await readUpdateComments(this.importer.input);
    this.#projects = entries.map(({ object }) => object).filter(({ kind }) => kind === "AppProject");
    reportUnreadObjects(this.importer);
    for (const item of configuration.filter((item) => !configMaps.includes(item))) {
      const type = getConfigurationType(item.object);
      await this.importer.convert(item, (conversion) => {
        if (type === "updater") this.#updaters.set(item, readImageUpdater(conversion.fields));
        else if (type === "cluster") this.#clusters.convert(conversion);
        else this.#repositories.read(conversion.fields, type === "repo-creds");
      });
    }
    // Names must not depend on the order of the input.
    for (const entry of entries.toSorted((a, b) => getIdentity(a) < getIdentity(b) ? -1 : 1)) this.#claimName(entry);
    const children = new Set(entries.flatMap(listChildren));
    // A generated Application is converted last, and only if its ApplicationSet was not.
    const declared = entries.filter(({ object }) => !findApplicationSet(object));
    for (const entry of [...declared.filter((entry) => !children.has(entry)), ...declared, ...entries]) {
      if (entry.object.kind !== "AppProject") await this.#convertTree(entry);
    }
    for (const entry of entries.filter(({ object }) => object.kind === "AppProject")) {
      await this.#convert(entry, (conversion) => {
        const { name } = getNamespacedName(entry.object);
        const sources = [...this.#sourcesByProject.get(name)?.values() ?? []];
        convertProject(conversion, this.#claimName(entry), this.#clusters, sources);
      });
    }
    for (const [item, refs] of this.#updaters) {
      for (const { pattern } of refs.filter(({ isUsed }) => !isUsed)) {
        this.importer.report.addNote(
          item,
          `"${pattern}" matches no converted Application, so its images are not followed`,
        );
      }
    }
  }

  /** @param earlier the Releases of the parent's previous sync wave */
  async #convertTree(entry: Entry, earlier: readonly OutputObject[] = []): Promise<void> {
    if (this.#results.has(entry)) return;
    this.#results.set(entry, []);
    const children = listChildren(entry).filter(({ object }) => object.kind !== "AppProject");
    const waves = [...Map.groupBy(children, getWave)].sort(([a], [b]) => a - b);
    const releases: OutputObject[] = [];
    let previous = earlier;
    for (const [index, [, wave]] of waves.entries()) {
      const pending = wave.filter((child) => !this.#results.has(child));
      for (const child of pending) await this.#convertTree(child, previous);
      // A Release that is paused or waits for a manual sync would block the next wave in every rollout.
      const converted = pending.flatMap((child) => this.#results.get(child) ?? [])
        .filter(({ spec }) => (spec as JsonObject).syncPolicy !== "Manual")
        .filter(({ spec }) => entry.omission || !(spec as JsonObject).suspend);
      releases.push(...converted);
      for (const child of index < waves.length - 1 ? pending : []) {
        if (this.#results.get(child)?.some((release) => converted.includes(release))) continue;
        this.importer.report.addNote(
          child,
          "later sync waves do not wait for it, because it became a ReleaseSet, a manually synced or paused Release, or no Release",
        );
      }
      if (converted.length > 0) previous = converted;
    }
    const outputs = await this.#convert(entry, async (conversion) => {
      const context = this.#createContext(entry, conversion);
      if (entry.object.kind === "Application") return this.#convertApplication(entry, conversion, context, earlier);
      if (earlier.length > 0) {
        conversion.fields.report(
          WAVE_ANNOTATION,
          "the Releases of the resulting ReleaseSet do not wait for earlier waves",
        );
      }
      await convertApplicationSet(
        conversion,
        context,
        (folder, render) => this.#discovery.buildGenerated(entry, folder, render),
      );
    });
    this.#results.set(entry, outputs && [...releases, ...outputs.filter(({ kind }) => kind === "Release")]);
  }

  /** Returns the output, or undefined if the entry was not converted. */
  async #convert(entry: Entry, convert: (c: Conversion) => void | Promise<void>): Promise<OutputObject[] | undefined> {
    let outputs: OutputObject[] = [];
    try {
      const isConverted = await this.importer.convert(
        { ...entry, object: cloneJson(entry.object) },
        async (conversion) => {
          const first = this.#discovery.find(entry.object)[0]!;
          if (first !== entry) {
            throw new ConversionError(
              `${first.location} defines it differently: pass the folder of one environment with -f`,
            );
          }
          if (entry.caveat) conversion.fields.report("overlay", entry.caveat);
          // These instruct the parent, or tune Argo CD's cache and UI.
          for (const key of [WAVE_ANNOTATION, ...IGNORED_ANNOTATIONS]) {
            conversion.fields.at("metadata.annotations").key(key).ignore("");
          }
          await convert(conversion);
          if (entry.omission) pauseOutputs(conversion, entry.omission);
          reportUpdateComments(conversion.fields, this.#markers);
          reportAssumptions(conversion, this.importer.input.isLive);
          outputs = conversion.outputs;
        },
      );
      return isConverted ? outputs : undefined;
    } catch (error) {
      if (!(error instanceof PluginError)) throw error;
      this.importer.report.addOutOfScope(entry, error.message);
      return undefined;
    }
  }

  async #convertApplication(
    entry: Entry,
    conversion: Conversion,
    context: ArgoContext,
    earlier: readonly OutputObject[],
  ): Promise<void> {
    const { fields, outputs } = conversion;
    const owner = findApplicationSet(entry.object);
    const sets = owner
      ? this.#discovery.find({ kind: "ApplicationSet", metadata: { ...getNamespacedName(entry.object), name: owner } })
      : [];
    if (sets.some((set) => this.#results.get(set))) {
      fields.ignore("");
      reportDeleteHooks(conversion, [], this.#folders);
      useApplicationStatus(fields, []);
      if (isSyncedAndEmpty(fields) && !fields.peek("spec.syncPolicy.automated.allowEmpty")) conversion.noteEmpty();
      return conversion.note(`replaced by the ReleaseSet for ApplicationSet ${owner}`, "Minor");
    }
    const application = convertApplication(fields, context);
    const { destination } = application;
    const releases = application.releases.map((source) => withFolder(source, this.#folders));
    reportDeleteHooks(conversion, releases.map(({ folder }) => folder), this.#folders);
    const metadata = conversion.copyMetadata();
    // These options protect the Application from its parent, and do the same for a Release that is kept in Git.
    const options = String(fields.at("metadata.annotations").key(SYNC_OPTIONS).peek()).match(
      /(Prune|Delete)=(false|confirm)/g,
    );
    if (options) metadata.annotations = { ...metadata.annotations as JsonObject, [SYNC_OPTIONS]: options.join() };
    const cluster = this.#clusters.resolve(destination, fields.at("spec.destination"));
    const until = this.#settings.assessesApplications ? undefined : "Applied";
    const dependsOn = earlier.slice(0, MAX_DEPENDENCIES).map(({ metadata: { name } }) => compact({ name, until }));
    if (earlier.length > MAX_DEPENDENCIES) {
      fields.report(
        WAVE_ANNOTATION,
        `it waits for only ${MAX_DEPENDENCIES} Releases of the previous wave, the limit of spec.dependsOn`,
      );
    }
    for (const { suffix, spec, folder } of releases) {
      const contents = entry.contents.get(suffix) ?? entry.contents.get("*");
      if (contents?.error) {
        fields.fail("spec.source", `it may hold Applications, but cannot be built: ${contents.error}`);
      }
      // Projects are converted last. They stay in Argo CD either way, and Convoy has no use for them.
      const replaced = contents?.children.filter((c) => c.object.kind === "AppProject" || this.#results.get(c)) ?? [];
      if (contents && !contents.hasOthers && replaced.length === contents.children.length) {
        conversion.note(
          "it only holds objects that were converted, so it needs no Release. Add new applications as Releases",
        );
        continue;
      }
      const isEmpty = isSyncedAndEmpty(fields) || await this.#discovery.isEmpty(entry, suffix);
      if (isEmpty && !spec.allowEmpty) {
        conversion.noteEmpty(releases.length > 1 ? `the source of "${context.name}${suffix}"` : "it");
      }
      reportRenderAssumptions(conversion, spec, [folder], this.#folders);
      if (replaced.length > 0) removeChildren(spec, replaced, "Renamed");
      if (contents && replaced.length < contents.children.length) {
        conversion.note("its Release still deploys the Applications that were not converted, which need Argo CD");
      }
      const name = suffix
        ? this.importer.names.claim(getIdentity(entry) + suffix, context.name + suffix)
        : context.name;
      const windows = convertWindows(conversion, application, spec, context);
      addRelease(conversion, name, { cluster, spec: { ...spec, ...compact({ dependsOn }) }, metadata }, windows);
    }
    if (!outputs.some(({ kind }) => kind.startsWith("Release"))) {
      outputs.length = 0;
      conversion.secrets.clear();
    }
  }

  #createContext(entry: Entry, conversion: Conversion): ArgoContext {
    const spec = conversion.fields.at(entry.object.kind === "Application" ? "spec" : "spec.template.spec");
    const project = String(spec.peek("project") || "default");
    const { interval } = this.#settings;
    return {
      name: this.#claimName(entry),
      importer: this.importer,
      clusters: this.#clusters,
      settings: this.#settings,
      folders: this.#folders,
      projects: this.#projects,
      updaters: [...this.#updaters.values()].flat(),
      needSecret: (origin) => conversion.needSecret(origin),
      convertImages: (application, releases, context) =>
        convertImages(application, releases.map((source) => withFolder(source, this.#folders)), context),
      addSource: (kind, source, repoURL = source.url) => {
        const access = this.#repositories.configure(conversion, kind, repoURL, project);
        const secretRef = source["secretRef"] ?? access["secretRef"];
        const name = conversion.addSource(kind, {
          ...source,
          ...access,
          secretRef,
          interval: source["interval"] ?? interval,
        });
        this.#sourcesByProject.set(
          project,
          (this.#sourcesByProject.get(project) ?? new Map()).set(name, { kind, name }),
        );
        return name;
      },
    };
  }

  #claimName(entry: Entry): string {
    const { name } = getNamespacedName(entry.object);
    return (entry.object.kind === "AppProject" ? this.#projectNames : this.importer.names).claim(
      getIdentity(entry),
      name,
    );
  }
}

const IGNORED_ANNOTATIONS = [
  SYNC_OPTIONS,
  "argocd.argoproj.io/manifest-generate-paths",
  "argocd.argoproj.io/installation-id",
  "notified.notifications.argoproj.io",
];

function pauseOutputs(conversion: Conversion, cause: string): void {
  for (const { kind, spec } of conversion.outputs.filter(({ kind }) => kind.startsWith("Release"))) {
    (spec as JsonObject).suspend = true;
    conversion.note(`${cause}, so its ${kind} is suspended: remove spec.suspend if Argo CD deploys it`);
  }
}

function getIdentity({ object }: Entry): string {
  const { namespace, name } = getNamespacedName(object);
  return `${object.kind}/${namespace}/${name}`;
}

function listChildren({ contents }: Entry): Entry[] {
  return [...contents.values()].flatMap(({ children }) => children);
}

/** Returns the name of the ApplicationSet that generated an Application. */
function findApplicationSet({ metadata }: JsonObject): string | undefined {
  const owners = [(metadata as JsonObject).ownerReferences ?? []].flat() as (JsonObject | null)[];
  return owners.find((owner) => owner?.kind === "ApplicationSet")?.name as string | undefined;
}
