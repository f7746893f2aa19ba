/** A revision of a ReleaseSet: every input of its Releases, so that a later step gets what an earlier one ran. @module */
import { API_VERSION, type Cluster, type ReleaseSet } from "../../api/mod.ts";
import { type ReleaseContent, usesExpressions } from "../../api/releaseset/mod.ts";
import { equalJson } from "../../base/json/mod.ts";
import type { KubeClient, Unstructured } from "../../kube/client/mod.ts";
import { putRender, tryGetRender } from "../../render/pipeline/mod.ts";
import { sortByKey } from "../../hub/mod.ts";
import {
  type ClusterFacts,
  type DesiredRelease,
  readClusterFacts,
  type Recipe,
  ResolvedReleaseSet,
} from "./desired.ts";
import { type ContentPin, findPin, listPinKeys, pinContent, type SourcePins } from "./source_pins.ts";

/** The only object in the Render that stores a revision. Later versions must keep reading this format. */
interface Inputs extends Recipe {
  recipeDigest: string;
  pins: [key: string, pin: NonNullable<ReturnType<SourcePins["get"]>>][];
  /** What the Releases read, whether or not it needs a pin. It is omitted with `commits: Follow`. */
  pinKeys?: string[];
  /** The labels and annotations of the Clusters, if the Releases depend on them. */
  clusters?: ClusterFacts[];
  /** Whether the Releases of removed items are deleted. Finished steps have kept them otherwise. */
  deletesItems: boolean;
}

/** A desired Release whose `content` has its sources fixed. */
export interface PinnedRelease extends Pick<DesiredRelease, "item" | "content"> {
  /** The content that follows its sources, and what fixes them. */
  unpinned?: { content: ReleaseContent; pin: ContentPin };
}

export class SetRevision {
  readonly pins: SourcePins;
  readonly #pinKeys: ReadonlySet<string> | undefined;
  readonly #facts: ReadonlyMap<string, ClusterFacts>;
  readonly #byCluster = new WeakMap<Cluster, PinnedRelease[]>();
  #builder: ResolvedReleaseSet | undefined;

  constructor(private readonly set: ReleaseSet, readonly inputs: Inputs, builder?: ResolvedReleaseSet) {
    this.pins = new Map(inputs.pins);
    this.#pinKeys = inputs.pinKeys && new Set(inputs.pinKeys);
    this.#facts = new Map(inputs.clusters?.map((facts) => [facts.name, facts]));
    this.#builder = builder;
  }

  /** Returns the revision that the current inputs form. */
  static capture(
    resolved: ResolvedReleaseSet,
    clusters: readonly Cluster[],
    desired: readonly DesiredRelease[],
    pins: SourcePins,
  ): SetRevision {
    const { set, recipe } = resolved;
    const { items, onUnmatch, overrides, strategy } = set.spec;
    const pinKeys = new Set(desired.flatMap(({ content }) => "digest" in content ? listPinKeys(content) : []));
    const readsClusters = usesExpressions(set.spec) ||
      overrides?.some((o) => o.clusters?.selector || o.configMap?.label);
    return new SetRevision(set, {
      ...recipe.value,
      recipeDigest: recipe.digest,
      pins: sortByKey(pins),
      ...(strategy.commits !== "Follow" && { pinKeys: [...pinKeys].sort() }),
      ...(readsClusters && { clusters: clusters.map((cluster) => readClusterFacts(set.metadata.namespace, cluster)) }),
      deletesItems: items !== undefined && onUnmatch === "Delete",
    }, resolved);
  }

  /** Returns the revision with the labels of the Clusters that it does not know yet, or itself if there are none. */
  including(clusters: readonly Cluster[]): SetRevision {
    const { set, inputs } = this;
    const joined = inputs.clusters ? clusters.filter(({ metadata }) => !this.#facts.has(metadata.name)) : [];
    if (joined.length === 0) return this;
    const all = [...inputs.clusters!, ...joined.map((cluster) => readClusterFacts(set.metadata.namespace, cluster))];
    return new SetRevision(set, { ...inputs, clusters: all }, this.#builder);
  }

  /** Shares the Releases that the set has built already, if it builds them from the same recipe. */
  reuse(resolved: ResolvedReleaseSet): void {
    if (resolved.recipe.digest === this.inputs.recipeDigest) this.#builder = resolved;
  }

  /** Returns the Releases of a Cluster. They are built from the labels that it had in this revision. */
  resolveCluster(cluster: Cluster): readonly PinnedRelease[] {
    let releases = this.#byCluster.get(cluster);
    if (releases) return releases;
    const facts = this.#facts.get(cluster.metadata.name);
    const isUnchanged = !facts || equalJson(facts, readClusterFacts(this.set.metadata.namespace, cluster));
    const recorded = isUnchanged ? cluster : { ...cluster, metadata: { ...cluster.metadata, ...facts } };
    releases = this.#getBuilder().resolveCluster(recorded).releases.map((release) => this.#pin(release));
    this.#byCluster.set(cluster, releases);
    return releases;
  }

  /** Stores the revision in a Render that the set owns, and returns its name. */
  async store(client: KubeClient, id: string): Promise<string> {
    const object = { apiVersion: API_VERSION, kind: "ReleaseSetRevision", metadata: { name: id }, spec: this.inputs };
    // Pass an empty status, so that `putRender` creates the Render without first checking whether it exists. That saves
    // a request, because the Render is almost always new.
    const owner = { kind: "ReleaseSet", metadata: this.set.metadata, status: {} };
    return (await putRender(client, owner, id, [object as unknown as Unstructured])).renderRef;
  }

  #getBuilder(): ResolvedReleaseSet {
    if (this.#builder) return this.#builder;
    const { spec: { template, overrides, variables, where }, maps, items } = this.inputs;
    const spec = { ...this.set.spec, template, overrides, variables, where, items: items && { list: [] } };
    const data = new Map(Object.entries(maps).map(([name, data = {}]) => [name, { data }]));
    return this.#builder = new ResolvedReleaseSet({ ...this.set, spec }, data, items);
  }

  #pin({ item, content }: DesiredRelease): PinnedRelease {
    if (!("digest" in content)) return { item, content };
    if (this.#pinKeys && !listPinKeys(content).every((key) => this.#pinKeys!.has(key))) {
      const message =
        "This cluster's step is at a revision that does not include the Release's source, so the Release waits for a newer revision. " +
        "To go back, revert the commit, and deploy or pin the new revision";
      return { item, content: { reason: "NotInRevision", message } };
    }
    const pin = findPin(this.pins, content);
    if (!pin || "message" in pin) return { item, content: pin ?? content };
    return { item, content: pinContent(content, pin), unpinned: { content, pin } };
  }
}

/** Reads a revision that the set's status lists. Returns undefined if it is not retained, or if its Render is damaged. */
export async function loadRevision(client: KubeClient, set: ReleaseSet, id: string): Promise<SetRevision | undefined> {
  const renderRef = set.status?.revisions?.find(({ revision }) => revision === id)?.renderRef;
  if (!renderRef) return undefined;
  const object = (await tryGetRender(client, set.metadata, renderRef))?.objects[0];
  return object?.kind === "ReleaseSetRevision" ? new SetRevision(set, object["spec"] as unknown as Inputs) : undefined;
}
