/** Converts the Applications that Argo CD reaches, each to its own Releases. @module */
import { isSwitchWanted } from "../../api/mod.ts";
import { cloneJson, type JsonObject } from "../../base/json/mod.ts";
import { getWave, WAVE_ANNOTATION } from "../argocd/app_of_apps.ts";
import { convertApplication, PluginError } from "../argocd/application/application.ts";
import { addDrafts, draftSet } from "../argocd/application_set/release_set/convert.ts";
import { type ClusterReference, Clusters } from "../argocd/clusters.ts";
import type { ProjectContext, Settings } from "../argocd/context.ts";
import { addExclusions, type Exclusion } from "../argocd/exclusions.ts";
import { type ApplicationRef, readImageUpdater } from "../argocd/image_rules.ts";
import { getConfigurationType, GROUP, KINDS, SETTINGS } from "../argocd/kinds.ts";
import { Repositories } from "../argocd/repositories.ts";
import { readParameter, readSetting } from "../argocd/settings.ts";
import { removeStopRules } from "../argocd/stop_fields.ts";
import { convertWindows, listProjects } from "../argocd/sync_windows/mod.ts";
import { compact } from "../argocd/values.ts";
import type { Conversion, OutputObject } from "../conversion.ts";
import { ConversionError } from "../fields.ts";
import { getNamespacedName, getObjectKey, type InputObject } from "../objects.ts";
import { listBlockers, listKargoStages, readSubject } from "./argocd_blockers.ts";
import { allowsDeletion, isPruned, listKeptWithout, toToolNode } from "./argocd_deletion.ts";
import {
  describeForSwitch,
  describeUnknownFields,
  listKindDifferences,
  listRestrictions,
  noteImageUpdater,
} from "./argocd_notes.ts";
import { type ArgoTree, type Entry, explainPlugin, findTree } from "./argocd_tree.ts";
import { isPlaceholder, listLastReleases, type NameRelease } from "./assemble.ts";
import type { Following } from "./following.ts";

const MAX_DEPENDENCIES = 100;
/** The children of an app of apps have their own Releases. */
const CHILDREN: Exclusion = { groups: [GROUP], kinds: [...KINDS] };

export async function followArgoCd(following: Following): Promise<NameRelease> {
  const tree = await findTree(following);
  const converter = new TreeConverter(following, tree);
  await converter.run();
  return (from) =>
    ["Application", "ApplicationSet"].includes(String(from.object.kind)) ? converter.nameRelease(from) : undefined;
}

class TreeConverter {
  readonly #settings: Settings = { ignore: [], exclusions: [], kindDifferences: [] };
  readonly #updaters: ApplicationRef[] = [];
  readonly #repositories = new Repositories();
  readonly #clusters: Clusters;
  readonly #projects: JsonObject[];
  /** The namespace of Argo CD. */
  readonly #namespace: string;

  constructor(private readonly following: Following, private readonly tree: ArgoTree) {
    this.#clusters = new Clusters(following.options.cluster);
    this.#projects = tree.entries.map(({ object }) => object).filter(({ kind }) => kind === "AppProject");
    this.#namespace = tree.namespace ?? "argocd";
    this.#settings.namespace = tree.namespace;
  }

  async run(): Promise<void> {
    for (const input of this.tree.configuration) {
      await this.following.convert(input, (conversion) => this.#configure(input.object, conversion));
    }
    for (const entry of this.tree.roots) await this.#convertTree(entry, []);
    for (const entry of this.tree.entries) {
      this.following.tree.set(getObjectKey(entry.object), toToolNode(entry, this.#settings));
    }
    this.#noteRestrictions();
  }

  #noteRestrictions(): void {
    const projects = this.#projects.filter((project) => listRestrictions(project).length > 0);
    if (projects.length === 0) return;
    const keys = [...new Set(projects.flatMap((project) => listRestrictions(project)))].join(", ");
    const names = projects.map((project) => getNamespacedName(project).name).join(", ");
    this.following.report.general.push(
      `Convoy does not enforce the restrictions (${keys}) of these AppProjects, so a plan can pass for a change that Argo CD refuses: ${names}`,
    );
  }

  /** The cluster is part of the name, because that of a Release cannot change. */
  nameRelease(
    { object }: InputObject,
    cluster: ClusterReference = this.#clusters.local,
    suffix = "",
    title = "",
  ): string {
    const { namespace, name } = getNamespacedName(object);
    return this.following.createName(
      name,
      namespace === this.#namespace ? undefined : namespace || undefined,
      object.kind === "ApplicationSet" ? "appset" : undefined,
      title === name ? undefined : title || undefined,
      suffix ? `source${suffix}` : undefined,
      cluster.name === this.#clusters.local.name ? undefined : `on-${cluster.name}`,
    );
  }

  #configure(object: JsonObject, conversion: Conversion): void {
    const type = getConfigurationType(object);
    const { fields } = conversion;
    if (type === "cluster") {
      // Its notes are about a Cluster, which a following root does not render.
      this.#clusters.convert(conversion.createDraft());
    } else if (type === "settings") {
      const read = getNamespacedName(object).name === SETTINGS ? readSetting : readParameter;
      for (const [key, value] of Object.entries(fields.object("data") ?? {})) {
        if (value !== null && value !== "") read(key, fields.at("data").key(key), this.#settings);
      }
    } else if (type === "updater") this.#updaters.push(...readImageUpdater(conversion.createDraft().fields));
    else this.#repositories.read(fields, type === "repo-creds");
    fields.ignore("");
  }

  /**
   * Returns the Releases of the entry and of its descendants.
   * @param earlier the Releases of the parent's previous sync wave
   */
  async #convertTree(entry: Entry, earlier: readonly OutputObject[]): Promise<OutputObject[]> {
    const { following } = this;
    if (entry.object.kind === "AppProject") {
      await following.convert(entry, (conversion) => {
        conversion.fields.ignore("");
        for (const text of describeUnknownFields(entry.object)) conversion.note(text);
      });
      return [];
    }
    const waves = Map.groupBy(entry.children, (child) => entry.object.kind === "Application" ? getWave(child) : 0);
    const releases: OutputObject[] = [];
    let previous = earlier;
    for (const [, wave] of [...waves].sort(([a], [b]) => a - b)) {
      const converted: OutputObject[] = [];
      for (const child of wave) converted.push(...await this.#convertTree(child, previous));
      releases.push(...converted);
      // A Release that is paused or waits for a manual sync would block the next wave in every rollout.
      const automatic = converted.filter(({ kind, spec }) => {
        const { syncPolicy, suspend } = spec as JsonObject;
        return kind === "Release" && syncPolicy !== "Manual" && !suspend;
      });
      if (automatic.length > 0) previous = automatic;
    }
    const object = cloneJson(entry.remainder ?? entry.object);
    removeStopRules(object);
    const isConverted = !entry.isKept &&
      await following.convert({ ...entry, object }, (conversion) => {
        if (entry.problem) throw new ConversionError(entry.problem);
        for (
          const note of [...entry.notes, ...entry.parent?.object.kind === "ApplicationSet" ? entry.parent.notes : []]
        ) {
          conversion.note(note);
        }
        this.#readApplying(conversion);
        try {
          if (entry.object.kind === "Application") this.#convertApplication(entry, conversion, earlier);
          else if (entry.remainder) this.#convertRemainder(entry, conversion);
          else conversion.fields.ignore("");
        } catch (error) {
          throw error instanceof PluginError ? explainPlugin(following, error) : error;
        }
      });
    const own = isConverted
      ? following.report.all.get(getObjectKey(entry.object))!.outputs
      : listLastReleases(following.root, entry);
    return [...releases, ...own.filter((object) => object.kind === "Release" && !isPlaceholder(object))];
  }

  #readApplying({ fields, applying }: Conversion): void {
    const { trackingLabel, timeout } = this.#settings;
    if (!timeout) applying.noTimeout = true;
    if (trackingLabel) applying.trackingLabel = trackingLabel;
    const options = ["spec", "spec.template.spec"].flatMap((spec) => fields.peek(`${spec}.syncPolicy.syncOptions`));
    if (options.includes("ServerSideApply=true")) applying.serverSideApply = true;
  }

  #convertApplication(entry: Entry, conversion: Conversion, earlier: readonly OutputObject[]): void {
    const { fields } = conversion;
    const context = this.#createContext(conversion);
    const application = convertApplication(fields, context);
    // These instruct the parent, or configure what keeps running next to Argo CD.
    fields.ignore("metadata.labels", "metadata.annotations", "operation");
    conversion.argocd = describeForSwitch(entry);
    noteImageUpdater(conversion, this.#updaters);
    for (const project of listProjects(readSubject(entry.object), context)) {
      for (const text of describeUnknownFields(project)) conversion.note(`${getObjectKey(project)}: ${text}`);
    }
    conversion.blockers.push(...listBlockers(entry, context));
    for (const message of listKargoStages(entry)) {
      conversion.note(message);
      // A blocker stops Convoy from deploying the application. Skip it if the user has already run `convoy switch` for
      // the application, or its new commits would no longer be deployed.
      if (isSwitchWanted(this.following.root.settings, getObjectKey(entry.object))) continue;
      conversion.blockers.push({ reason: "Unsupported", message });
    }
    for (const { path, reason, impact } of fields.listDropped()) {
      if (impact === "DataLoss") conversion.blockers.push({ reason: "Unsupported", message: `${path}: ${reason}` });
    }
    const isTool = conversion.blockers.some(({ reason }) => reason === "InstallsTool");
    const isKept = isTool || !isPruned(entry, this.#settings);
    conversion.keptWithout.push(...listKeptWithout(entry, this.#settings));
    const cluster = this.#clusters.resolve(application.destination, fields.at("spec.destination"));
    const kindDifferences = listKindDifferences(context, cluster);
    if (kindDifferences.length > 0) conversion.applying.kindDifferences = kindDifferences;
    const until = this.#settings.assessesApplications ? undefined : "Applied";
    const dependsOn = earlier.slice(0, MAX_DEPENDENCIES).map(({ metadata: { name } }) => compact({ name, until }));
    if (earlier.length > MAX_DEPENDENCIES) {
      fields.report(WAVE_ANNOTATION, `it waits for only ${MAX_DEPENDENCIES} Releases of the previous wave`);
    }
    for (const { suffix, spec } of application.releases) {
      const holder = entry.holders.get(suffix);
      if (holder && !holder.hasOthers) continue;
      addExclusions(spec, [...holder ? [CHILDREN] : [], ...this.#settings.exclusions!]);
      convertWindows(conversion, application, spec, context, "a Release cannot wait for a sync window");
      conversion.add("Release", this.nameRelease(entry, cluster, suffix), {
        cluster,
        ...spec,
        ...compact({ dependsOn }),
        ...isKept && { deletionPolicy: "Orphan" },
      });
    }
  }

  /** Converts the generators that read pull requests or another repository to ReleaseSets. */
  #convertRemainder(entry: Entry, conversion: Conversion): void {
    const set = draftSet(conversion, this.#createContext(conversion));
    const names: string[] = [];
    const counts = new Map<string, number>();
    for (const draft of set.drafts) {
      // A commit must not instruct the hub through labels and annotations.
      draft.metadata = {};
      if (!allowsDeletion(entry, this.#settings)) draft.spec.deletionPolicy = "Orphan";
      addExclusions(draft.spec, this.#settings.exclusions!);
      const title = draft.title.replace(/^[-.]+|[-.]+$/g, "");
      const name = this.nameRelease(entry, draft.cluster, draft.suffix, title);
      const count = counts.set(name, (counts.get(name) ?? 0) + 1).get(name)!;
      names.push(count === 1 ? name : this.nameRelease(entry, draft.cluster, draft.suffix, `${title}-${count}`));
    }
    addDrafts(conversion, set, names);
    const message =
      "its generators read pull requests or another repository: write a ReleaseSet, as convoy import prints it";
    conversion.blockers.push({ reason: "Unsupported", message });
    conversion.fields.ignore("metadata.labels", "metadata.annotations");
  }

  #createContext(conversion: Conversion): ProjectContext {
    const project = String(
      conversion.fields.peek("spec.project") || conversion.fields.peek("spec.template.spec.project") || "default",
    );
    return {
      clusters: this.#clusters,
      settings: this.#settings,
      plugins: this.following.root.settings.plugins,
      projects: this.#projects,
      isFollowed: (url, revision) => this.following.isFollowed(url, revision),
      addSource: (kind, source, repoURL = source.url) => {
        // The root's own GitRepository has its credentials already.
        const isOwn = kind === "GitRepository" && this.following.isFollowedSource(source);
        const access = isOwn ? {} : this.#repositories.configure(conversion, kind, repoURL, project);
        return conversion.addSource(kind, {
          ...source,
          ...access,
          interval: source.interval ?? this.#settings.interval,
        });
      },
    };
  }
}
