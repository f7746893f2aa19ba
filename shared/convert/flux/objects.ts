/** Flux's kinds, and the tree that its objects form on one cluster. @module */
import type { ReleaseSpec } from "../../api/mod.ts";
import { isObject, type JsonObject } from "../../base/json/mod.ts";
import type { Checkout } from "../checkout.ts";
import { getGroupKind, getNamespacedName, type GroupKind, type InputObject } from "../objects.ts";
import type { Conversion } from "../conversion.ts";
import { Fields } from "../fields.ts";

export const FLUX_NAMESPACE = "flux-system";

const KINDS_BY_GROUP = {
  "kustomize.toolkit.fluxcd.io": ["Kustomization"],
  "helm.toolkit.fluxcd.io": ["HelmRelease"],
  "source.toolkit.fluxcd.io": [
    "GitRepository",
    "HelmRepository",
    "OCIRepository",
    "HelmChart",
    "Bucket",
    "ExternalArtifact",
  ],
  "source.extensions.fluxcd.io": ["ArtifactGenerator"],
};

/** The kinds that become no Release or source, as `GROUP/KIND`. They stay in the Release of their folder. */
export const OTHER_KINDS: readonly string[] = [
  "image.toolkit.fluxcd.io/ImageRepository",
  "image.toolkit.fluxcd.io/ImagePolicy",
  "image.toolkit.fluxcd.io/ImageUpdateAutomation",
  "notification.toolkit.fluxcd.io/Alert",
  "notification.toolkit.fluxcd.io/Provider",
  "notification.toolkit.fluxcd.io/Receiver",
  "fluxcd.controlplane.io/ResourceSet",
  "fluxcd.controlplane.io/ResourceSetInputProvider",
];

/** The groups whose objects are replaced by Convoy's. */
export const FLUX_GROUPS = Object.keys(KINDS_BY_GROUP);

export const FLUX_KINDS: readonly GroupKind[] = [
  ...Object.entries(KINDS_BY_GROUP).flatMap(([group, kinds]) => kinds.map((kind) => ({ group, kind }))),
  ...OTHER_KINDS.map((id) => ({ group: id.split("/")[0]!, kind: id.split("/")[1]! })),
];

export function isFluxObject(object: JsonObject): boolean {
  return FLUX_GROUPS.includes(getGroupKind(object).split("/")[0]!);
}

export function deploys({ kind }: { kind?: unknown }): boolean {
  return kind === "Kustomization" || kind === "HelmRelease";
}

export type Substitute = NonNullable<ReleaseSpec["render"]["substitute"]>;

/** Converts one object and records the outcome. Returns whether it was converted. */
export type ConvertNode = (
  node: FluxNode,
  convert: (conversion: Conversion) => void | Promise<void>,
) => Promise<boolean>;

/** What a Kustomization applies. */
export interface Content {
  /** The objects that stay in the Release. From an inventory, they have only a kind and a name. */
  objects: JsonObject[];
  hasFluxObjects: boolean;
  hasFluxControllers: boolean;
  /** False if remote resources add further objects. */
  isComplete: boolean;
  /** Whether `objects` are only an outline, because the Kustomization is suspended or cannot be built. */
  isRecalled?: boolean;
  /** Whether `objects` has the folder's GitRepositories, because Flux's image automation uses one. */
  hasRepositories?: boolean;
  /** The objects that the Release leaves to another Kustomization, which has them too. */
  ceded?: JsonObject[];
  /** Set if the folder is available. `objects` are those of the field above, before variables are substituted. */
  folder?: Folder & { objects: JsonObject[]; files: ReadonlySet<string> };
}

/** A folder of a source whose files are available. */
export interface Folder {
  checkout: Checkout;
  path: string;
  /** The rules by which Flux omits files from the source. */
  ignore: readonly string[];
}

/** How kustomize-controller's behavior depends on its version and flags. A field is unset if that is unknown. */
export interface Behavior {
  /** The feature gate StrictPostBuildSubstitutions, if a flag sets it. */
  strictFlag?: boolean | undefined;
  isStrictByDefault?: boolean;
  /** Whether an entry of `spec.images` keeps the other fields of the kustomization's entry for that image. */
  mergesImages?: boolean;
}

/** A Flux object as it is on one cluster, after the patches and substitutions of its parents. */
export class FluxNode implements InputObject {
  readonly object: JsonObject;
  readonly location: string;
  readonly file?: string;
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
  readonly children: FluxNode[] = [];
  readonly notes: string[] = [];
  parent: FluxNode | undefined;
  /** The keys of the Kustomizations other than `parent` that also apply this object. */
  readonly otherParents: string[] = [];
  /** The Kustomization whose folder has the object. Unlike `parent`, it is unset for an object that already runs. */
  creator: FluxNode | undefined;
  /** Why the object cannot be converted. */
  problem: string | undefined;
  /** The settings of the Release that substitute the variables of a folder, or those that are still in a chart's values. */
  substitute: Substitute | undefined;
  /** For a Kustomization. Undefined if its source is not available. */
  content: Content | undefined;
  /** Whether the object stands for one that Flux's installation creates outside the repository. */
  isImplied = false;
  /** Whether only an outline of the object is known, because its parent is suspended or cannot be built. */
  isKept = false;
  /** Whether its parent has been suspended for as long as a root has known it. Flux may not have the object. */
  isUnconfirmed = false;
  /** Why a kustomization probably keeps the object from Flux. */
  omission: string | undefined;

  constructor({ object, location, file }: InputObject, readonly cluster: FluxCluster) {
    const { namespace, name } = getNamespacedName(object);
    this.object = object;
    this.location = location;
    if (file) this.file = file;
    this.kind = String(object.kind);
    this.namespace = namespace || "default";
    this.name = name;
  }

  get key(): string {
    return `${this.kind} ${this.namespace}/${this.name}`;
  }

  /** The closest suspended Kustomization above the object. Flux does not create the object until that is resumed. */
  get suspendedAncestor(): FluxNode | undefined {
    return this.creator?.isSuspended ? this.creator : this.creator?.suspendedAncestor;
  }

  /** Why Flux does not create the object. */
  get absence(): string | undefined {
    if (this.suspendedAncestor) return `it is below the suspended ${this.suspendedAncestor.key}`;
    if (this.cluster.isUnreached) return "no cluster's entry point reaches it";
    return this.omission ?? this.creator?.absence;
  }

  /** Whether Flux does not reconcile the object. */
  get isInactive(): boolean {
    return this.isSuspended || this.absence !== undefined;
  }

  get labels(): Record<string, string> {
    return new Fields(this.object).stringMap("metadata.labels") ?? {};
  }

  get isSuspended(): boolean {
    return isObject(this.object.spec) && this.object.spec.suspend === true;
  }

  /** Reads the spec without affecting the report. */
  get spec(): Fields {
    return new Fields(this.object).at("spec");
  }

  /** Returns the key of the object that a reference of this object names. */
  readReference(reference: Fields, defaultKind?: string): string {
    reference.ignore("apiVersion");
    const kind = defaultKind ? reference.string("kind") ?? defaultKind : reference.requireString("kind");
    return `${kind} ${reference.string("namespace") ?? this.namespace}/${reference.requireString("name")}`;
  }
}

/** The Flux objects of one cluster. Keys have the form `KIND NAMESPACE/NAME`. */
export class FluxCluster {
  readonly nodes = new Map<string, FluxNode>();
  /** The objects of {@link OTHER_KINDS}. */
  readonly others = new Map<string, FluxNode>();
  /** Sources that are in the input but not in this cluster's tree. */
  readonly spareSources = new Map<string, FluxNode>();
  /** The entries of known ConfigMaps and Secrets. The value of a confidential entry is undefined. */
  readonly configs = new Map<string, ReadonlyMap<string, string | undefined>>();
  /** Those of the configs that were copied from the cluster when the root was created. */
  readonly externalConfigs = new Set<string>();
  /** The repository from which Flux was bootstrapped. */
  bootstrap: { checkout: Checkout; source: string } | undefined;
  /** Set while following: returns the checkout if a source is the followed branch. No other source has one. */
  findFollowed: ((source: FluxNode) => Checkout | undefined) | undefined;
  /**
   * Set if the Releases will only be rendered, and never deployed, as in `convoy plan --local`. They then get no
   * ServiceAccount, and read the repository that is being converted through the GitRepository named `repository`.
   */
  offline: { repository: string } | undefined;
  /** The controllers' `--default-service-account`, by the kind that they reconcile. */
  readonly defaultAccounts = new Map<string, string>();
  /** The Secret that kustomize-controller's flag `--sops-age-secret` names. */
  defaultAgeSecret: { namespace: string; name: string } | undefined;
  /** The flags of the controllers. Undefined if these are not in the input. */
  flags: Set<string> | undefined;
  readonly behavior: Behavior = {};
  /** Whether these are the objects that no entry point reaches. */
  isUnreached = false;
  /**
   * What happens if the value of a `postBuild` variable is in a ConfigMap or Secret that exists only on the cluster. If
   * true, the variable gets a made-up value. If false, the conversion of the object that needs it fails.
   */
  inventsVariables = false;

  /**
   * @param target the Cluster, as NAME or NAMESPACE/NAME, or undefined for the default
   * @param label the name to show in the report
   */
  constructor(readonly target: string | undefined, readonly label?: string) {}

  /** The name of the Cluster without its namespace. */
  get name(): string | undefined {
    return this.target?.split("/").at(-1);
  }

  get isFollowed(): boolean {
    return this.findFollowed !== undefined;
  }

  find(key: string): FluxNode | undefined {
    return this.nodes.get(key) ?? this.spareSources.get(key);
  }
}
