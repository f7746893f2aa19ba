/** The applications of a script, and what the oracle knows about their sources and inputs. @module */
import type { Shape } from "./shapes.ts";
import type { Followed } from "./followed.ts";

/** The optional properties of an application. A script lists them after the application's name. */
export const TRAITS = {
  chart: "is a chart in a HelmRegistry instead of a directory in Git",
  oci: "is an artifact in an OCIRegistry instead of a directory in Git",
  kustomize: "is a kustomization with a component outside its path",
  helm: "is a chart with values files outside its path",
  jsonnet: "imports a Jsonnet library outside its path",
  values: "is a chart in a HelmRegistry whose values files are in Git",
  twin: "reads Git through a second GitRepository of the same branch",
  tagged: "follows the tags of an image in an OCIRegistry",
  configmap: "reads a value from a ConfigMap",
  sibling: "reads a value from a ConfigMap that another Release applies from the same commit",
  generated: "has a sibling on its own cluster, whose kustomization generates that ConfigMap",
  secret: "reads a value from a Secret",
  password: "is a chart that generates another value of that Secret",
  hook: "has a PreApply Job",
  tested: "is a chart whose hook is a Helm test instead",
  unverified: "has an object whose status no health rule recognizes",
  stored: "has a PersistentVolumeClaim",
  keep: "has a keep marker on its optional object",
  orphan: "has the deletion policy Orphan",
  manual: "starts with manual sync",
  observe: "starts as observe-only",
  scaled: "leaves the number of replicas to an autoscaler",
  reloads: "restarts its Pods when their configuration changes",
  correct: "corrects drift",
  remediate: "retries a failed rollout and then rolls it back",
  depends: "depends on the previous application",
  wave: "is in a higher cluster wave than the previous applications",
  c2: "runs on the second cluster",
  set: "is a ReleaseSet with a canary on the first cluster",
  approval: "is a ReleaseSet whose last step needs an approval",
  parallel: "is a ReleaseSet without steps",
  item: "is a ReleaseSet whose only item is the directory of a chart",
  three: "is a ReleaseSet that also selects a third cluster",
  staged: "is a ReleaseSet with a step for the third cluster between the others",
  implicit: "is a ReleaseSet whose last clusters remain after its steps",
  upto: "is a ReleaseSet whose canary is the first cluster by name",
  soak: "is a ReleaseSet whose canary has a soak period",
  checked: "is a ReleaseSet whose canary has a check during its soak period",
  gated: "is a ReleaseSet with a check before its last step",
  window: "is a ReleaseSet with a window that opens every two minutes",
  queue: "is a ReleaseSet whose steps finish their revision first",
  rollback: "is a ReleaseSet that rolls a failed step back",
  continue: "is a ReleaseSet that continues after a failure",
  serial: "is a ReleaseSet that updates one cluster at a time and soon gives up on a lost one",
  follow: "is a ReleaseSet whose Releases follow the source without steps",
  half: "is a ReleaseSet that updates half of its clusters at a time",
  prometheus: "is a ReleaseSet whose checks query one Prometheus",
  proxied: "is a ReleaseSet whose checks query the Prometheus of each cluster",
  nodata: "is a ReleaseSet whose Prometheus checks accept missing data",
  delayed: "is a ReleaseSet whose check ignores the errors with which each new version starts",
  tolerant: "is a ReleaseSet whose check accepts one failing sample",
  stepwindow: "is a ReleaseSet that has its window only in the steps after the first",
  zoned: "is a ReleaseSet whose window is in a time zone with an odd number of minutes",
  labeled: "is a ReleaseSet that selects by label, names its steps and labels its Releases",
  where: "is a ReleaseSet that filters its clusters with an expression",
  vars: "is a ReleaseSet that takes a value from the variables of an override",
  mapped: "is a ReleaseSet that takes a value from an override in a ConfigMap",
  listed: "is a ReleaseSet whose item is in a list",
  filed: "is a ReleaseSet whose item is a file",
  retain: "is a ReleaseSet that keeps unmatched Releases",
  guarded: "is a ReleaseSet whose every deletion needs an approval",
  folders: "is a ReleaseSet with a folder for each cluster",
  late: "is a ReleaseSet that starts without the second cluster",
  settling: "is a ReleaseSet whose steps wait for their Pods by default, instead of having a soak period of one second",
  child: "is kept in Git and applied by the root Release",
  tenant: "is in another namespace and needs a Grant",
  neighbor: "shares its clusters with a chart of another target namespace that never renders",
  annex: "has two more Releases, between which a commit can move an object",
  followed: "shares its branch with an Argo CD repository, or with kustomize a Flux one, that a root follows",
  relay: "has nested parents, whose set gets commits only through an optional ConfigMap",
  shaped: "has two more parents, whose set a commit can rename, move, split, replace with Releases or remove",
  previews: "is in a repository whose labeled pull requests get environments on another cluster",
  prefiltered: "is in such a repository, which lists only the labeled pull requests",
  limited: "is in an installation that limits the hosts of sources",
  crowded: "is in an installation with one worker for each loop, so that Releases wait for each other",
  traced: "is in an installation that records traces",
} as const;

export type Trait = keyof typeof TRAITS;

/** The options of a ReleaseSet, each of which implies the trait `set`. */
export const SET_TRAITS = [
  "approval",
  "parallel",
  "item",
  "three",
  "staged",
  "implicit",
  "upto",
  "soak",
  "checked",
  "gated",
  "window",
  "queue",
  "rollback",
  "continue",
  "serial",
  "follow",
  "half",
  "prometheus",
  "proxied",
  "nodata",
  "delayed",
  "tolerant",
  "stepwindow",
  "zoned",
  "labeled",
  "where",
  "vars",
  "mapped",
  "listed",
  "filed",
  "retain",
  "guarded",
  "folders",
  "late",
  "settling",
] as const satisfies Trait[];

/**
 * The ways in which a revision can be wrong. `crash` is ready for eight seconds at a time, and `relapse` for 55.
 * `errors` is healthy but fails a check. The last three quote the Secret input.
 */
export const DEFECTS = [
  "syntax",
  "image",
  "crash",
  "relapse",
  "errors",
  "hook",
  "template",
  "label",
  "status",
] as const;
export type Defect = typeof DEFECTS[number];

/** The parts of a spec that a script can change. */
export interface Settings {
  option: string;
  imageTag?: string | undefined;
  observeOnly: boolean;
  isManual: boolean;
  /** A child set that has `suspend` in Git. */
  isPaused?: boolean;
  /** A child that is missing from the root's directory, or a set whose override selects an empty directory. */
  isRemoved?: boolean;
  /** A set that no longer selects the second cluster. */
  isNarrowed?: boolean;
  /** A set whose first step names the second cluster, or has its `upTo` as a percentage. */
  isReordered?: boolean;
  /** A set whose first step has another selector for the same clusters. */
  isRespelled?: boolean;
  /** The values with which the overrides of a set replace `option`, by cluster. */
  overrides?: Readonly<Record<string, string>>;
}

/** An application's files. Each string is a unique token that reappears in the rendered objects. */
export interface Content {
  own: string;
  /** The value in a file outside the Release's path. */
  lib: string;
  /** The value in an optional file that takes precedence over `lib`. */
  override?: string | undefined;
  /** The value in the ConfigMap that a sibling applies. */
  setting?: string | undefined;
  /** The value in the optional ConfigMap of the relay. */
  relayed?: string | undefined;
  shape?: Shape | undefined;
  followed?: Followed | undefined;
  hasExtra: boolean;
  /** The replicas of a second Deployment, which only unmerged branches have. */
  load?: number;
  /**
   * The size of the application's PersistentVolumeClaim in Gi.
   * @default 1
   */
  size?: number;
  /**
   * An app with the trait `annex` has two extra Releases, and a ConfigMap that moves between them. True if the
   * ConfigMap is in the second Release.
   */
  isMoved?: boolean;
  /** With `folders`, the defect of any of them. */
  defect?: Defect | undefined;
  /** The values for each cluster, if a commit has changed the folder of only one. The hook is the same in all. */
  folders?: Readonly<Record<string, Folder>> | undefined;
  /** The name of the application's directory. */
  directory: string;
  /** The spec of a child, which is part of the same commit. */
  settings?: Settings;
}

type Folder = Pick<Content, "own" | "defect">;

export function getFolder({ own, defect, folders }: Content, cluster: string): Folder {
  return folders?.[cluster] ?? { own, defect };
}

/** Changes that are not published yet. */
export interface Draft {
  contents: Map<App, Content>;
  /** The new tokens in the values repository. */
  values: Map<App, string>;
}

/** A value, and the step of the script that set it. */
export interface Entry<T> {
  value: T;
  step: number;
}

export interface Revision extends Entry<Content> {
  /** A commit, a chart version or a digest. */
  id: string;
}

export class App {
  readonly revisions: Revision[] = [];
  readonly settings: Entry<Settings>[];
  /** The values of the referenced ConfigMap. */
  readonly configMap: Entry<string>[] = [{ value: "v0", step: 0 }];
  /** The tokens in the referenced Secret. */
  readonly secret: Entry<string>[] = [{ value: "v0", step: 0 }];
  /** The tokens in the values repository. */
  readonly values: Entry<string>[] = [{ value: "v0", step: 0 }];
  /** The tags of the followed image, each with its digest. */
  readonly tags: Entry<string>[] = [];
  /** The tokens that its chart renders only if the cluster has their CRD, each with the token that it renders otherwise. */
  readonly fallbacks = new Map<string, string>();
  /** The tokens with which its chart looks up the Namespace of that name, and reports the result in an annotation. */
  readonly lookups = new Set<string>();
  /** The tokens whose CRDs are among its manifests. */
  readonly definitions: string[] = [];
  readonly dependency: App | undefined;
  readonly #traits: Set<Trait>;

  /** Drops the traits that contradict others, so that every subset of a valid list is valid. */
  constructor(readonly name: string, list: readonly Trait[], readonly previous: readonly App[]) {
    const traits = this.#traits = new Set(list);
    const exclude = (trait: Trait, ...others: Trait[]): void => {
      if (traits.has(trait)) others.forEach((other) => traits.delete(other));
    };
    if (SET_TRAITS.some((trait) => traits.has(trait))) traits.add("set");
    exclude("folders", "item", "listed", "filed", "child", "sibling", "values", "chart", "oci", "follow");
    exclude("child", "late");
    exclude("parallel", "approval", "staged", "implicit", "upto", "soak", "checked", "gated");
    exclude("checked", "upto", "follow");
    exclude("staged", "upto");
    exclude("rollback", "continue", "follow");
    if (!traits.has("staged")) exclude("implicit", "approval", "gated");
    if (traits.has("staged")) traits.add("three");
    if (traits.has("checked")) traits.add("soak");
    if (traits.has("proxied")) traits.add("prometheus");
    if (traits.has("stepwindow")) traits.add("window");
    exclude("parallel", "stepwindow");
    exclude("implicit", "stepwindow");
    exclude("serial", "half");
    exclude("listed", "filed");
    if (traits.has("listed") || traits.has("filed")) traits.add("item");
    exclude("item", "follow", "retain");
    exclude("item", "values", "chart", "oci", "child", "depends");
    exclude("mapped", "follow", "sibling");
    if (traits.has("mapped")) traits.add("configmap");
    exclude("child", "values", "chart", "oci", "tenant");
    exclude("item", "sibling", "twin");
    exclude("set", "generated");
    if (traits.has("generated")) traits.add("sibling");
    exclude("sibling", "values", "chart", "oci", "tenant", "configmap");
    if (traits.has("password")) traits.add("secret").add("helm");
    if (traits.has("values")) traits.add("chart");
    if (traits.has("tested")) traits.add("hook").add("helm");
    if (traits.has("chart") || traits.has("item")) traits.add("helm");
    if (traits.has("prefiltered")) traits.add("previews");
    exclude("chart", "oci", "annex", "neighbor", "relay", "followed", "shaped");
    exclude("oci", "neighbor", "annex", "relay", "followed", "shaped");
    exclude("tenant", "relay", "followed", "shaped");
    exclude("helm", "kustomize", "jsonnet");
    exclude("kustomize", "jsonnet");
    exclude("set", "c2", "manual", "observe");
    const last = previous.at(-1);
    const mayDepend = last?.namespace === this.namespace && !last.has("item") &&
      (!last.has("set") || this.has("set") && (last.has("three") || !this.has("three")));
    this.dependency = traits.has("depends") && mayDepend ? last : undefined;
    const value = { option: "v0", observeOnly: traits.has("observe"), isManual: traits.has("manual") };
    this.settings = [{ value: { ...value, isNarrowed: traits.has("late") }, step: 0 }];
  }

  has(trait: Trait): boolean {
    return this.#traits.has(trait);
  }

  get clusters(): string[] {
    return this.has("three") ? ["c1", "c2", "c3"] : this.has("set") ? ["c1", "c2"] : [this.has("c2") ? "c2" : "c1"];
  }

  /** Whether its set has ever stopped selecting the second cluster. */
  get hasLostCluster(): boolean {
    return this.settings.some(({ value }) => value.isNarrowed);
  }

  /** The steps of the script that changed which clusters the steps of its set select. */
  get layoutEdits(): number[] {
    const layouts = this.settings.map(({ value }) => [!value.isReordered, !value.isRespelled].join());
    return this.settings.filter((_, i) => i > 0 && layouts[i] !== layouts[i - 1]).map(({ step }) => step);
  }

  get isInGit(): boolean {
    return !this.has("chart") && !this.has("oci");
  }

  get namespace(): string {
    return this.has("tenant") ? "team" : "default";
  }

  /** Never decreases along the list of applications, so that cluster waves and dependencies form no cycle. */
  get clusterWave(): number {
    return (this.previous.at(-1)?.clusterWave ?? 0) + (this.has("wave") ? 1 : 0);
  }

  get head(): Revision {
    return this.revisions.at(-1)!;
  }

  /** Whether the directory of a set's item has a new name. That allows no uninstall, and the oracle expects nothing else. */
  get isRenamed(): boolean {
    return this.head !== undefined && this.head.value.directory !== this.name;
  }

  get currentSettings(): Settings {
    return this.head?.value.settings ?? this.settings.at(-1)!.value;
  }

  /** Returns the step since which the setting has been on, if it is on. */
  findStart(setting: "isManual" | "observeOnly"): number | undefined {
    if (!this.currentSettings[setting]) return undefined;
    return this.settings[this.settings.findLastIndex(({ value }) => !value[setting]) + 1]?.step;
  }

  /** Whether Convoy may call `revision` by the name of `named`. A set skips a commit that changes only the set or its inputs. */
  isAt(revision: Revision, named: Revision | undefined): boolean {
    if (!named || !this.has("set") || !this.has("child") && !this.has("sibling")) return revision === named;
    // An empty directory is the same in every commit.
    return revision.step >= named.step && (revision.value.settings?.isRemoved || this.hasSameFiles(revision, named));
  }

  /** Whether the application's own files for the clusters are equal in both revisions. */
  hasSameFiles(revision: Revision, other: Revision | undefined, clusters = this.clusters): boolean {
    const describe = ({ value }: Revision): string =>
      value.defect === "syntax" || value.defect === "template" ? value.defect : JSON.stringify([
        clusters.map((cluster) => getFolder(value, cluster).own),
        this.has("values") || (value.override ?? value.lib),
        value.hasExtra,
        value.directory,
      ]);
    return other !== undefined && describe(revision) === describe(other);
  }

  /** Finds a revision by the text that Convoy reports, such as `main@sha1:COMMIT`. */
  findRevision(text: string | undefined): Revision | undefined {
    return this.revisions.find(({ id }) => text?.split(/[@:]/).includes(id));
  }
}
