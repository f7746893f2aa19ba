/** Resolves a ReleaseSet's selectors, items, template and overrides to the desired Releases. @module */
import type { Cluster, ConfigMap, ReleaseSet } from "../../api/mod.ts";
import { canonicalJson, isObject, type JsonObject, type JsonValue } from "../../base/json/mod.ts";
import {
  buildReleaseContent,
  Expander,
  expandStrings,
  ExpressionError,
  type ReleaseContent,
  selectsCluster,
  type SpecOverride,
  usesExpressions,
} from "../../api/releaseset/mod.ts";
import { findSyntaxHint, parseYaml } from "../../base/yaml/mod.ts";
import { formatNames } from "../../base/format/mod.ts";
import { sha256, truncateName } from "../../hub/mod.ts";
import type { Item } from "./items.ts";

type ConfigMapSource = NonNullable<NonNullable<ReleaseSet["spec"]["overrides"]>[number]["configMap"]>;

/** The most pairs of a cluster and an item in one set. */
const MAX_MEMBERS = 10_000;
/** The cost limit of all expressions of one set. */
const MAX_COST = 10_000_000;
const MAX_HELM_RELEASE_NAME = 53;

export interface ContentProblem {
  reason:
    | "ConfigMapIncomplete"
    | "InvalidOverride"
    | "InvalidTemplate"
    | "InvalidItem"
    | "SourceNotReady"
    | "NotInRevision";
  message: string;
  /** Several items have this name. One of them may be the item of a Release that is now unmatched. */
  isCollision?: boolean;
  isPending?: boolean;
}

/** One desired Release, and which steps select its cluster. */
export interface DesiredRelease {
  cluster: Cluster;
  item: string | undefined;
  steps: boolean[];
  /** The desired Release, or the error that prevents building it. */
  content: ReleaseContent | ContentProblem;
}

/** Everything that a set builds its Releases from, except for its Clusters and the revisions of its sources. */
export interface Recipe {
  spec: Pick<ReleaseSet["spec"], "template" | "overrides" | "variables" | "where">;
  /** The data of the ConfigMaps that overrides reference, by name. */
  maps: Record<string, ConfigMap["data"]>;
  items?: readonly Item[] | undefined;
}

/** The variable `cluster` of expressions. */
export type ClusterFacts = { name: string; labels: Record<string, string>; annotations: Record<string, string> };

/** Returns what a set in `setNamespace` may know about the Cluster. */
export function readClusterFacts(setNamespace: string | undefined, { metadata }: Cluster): ClusterFacts {
  const { name, namespace, labels = {}, annotations = {} } = metadata;
  // A Grant allows deploying to a Cluster and selecting it by label, but not reading it.
  return { name, labels, annotations: namespace === setNamespace ? annotations : {} };
}

interface ClusterResult {
  releases: DesiredRelease[];
  /** The cost of the expressions that were evaluated. */
  cost: number;
}

/** One generation of a set with its ConfigMaps and items. Results are cached until the Cluster object changes. */
export class ResolvedReleaseSet {
  /** A digest of the template, the overrides, the ConfigMap data and the steps, as released versions computed it. */
  readonly revision: string;
  #recipe: { value: Recipe; digest: string } | undefined;
  readonly #byCluster = new WeakMap<Cluster, ClusterResult>();
  readonly #parsedEntries = new Map<string, JsonValue | Error>();

  /** @param maps the referenced ConfigMaps that exist, by name */
  constructor(
    readonly set: ReleaseSet,
    readonly maps: ReadonlyMap<string, Pick<ConfigMap, "data">>,
    readonly items?: readonly Item[],
  ) {
    const { template, overrides, strategy } = set.spec;
    const steps = (strategy.steps ?? []).map(({ clusters, upTo, soak, approval }) => [clusters, upTo, soak, approval]);
    const data = [...maps].map(([name, map]) => [name, map.data]);
    const base = buildReleaseContent({ name: set.metadata.name, template }, "x", []);
    const templateKey = "digest" in base ? base.digest : template;
    // The results of expressions are tracked in `status.inputs`, which also covers their template.
    const content = usesExpressions(set.spec) ? [steps] : [templateKey, overrides, steps, data];
    this.revision = sha256(canonicalJson(content)).slice(0, 12);
  }

  get recipe(): { value: Recipe; digest: string } {
    if (this.#recipe) return this.#recipe;
    const { template, overrides, variables, where } = this.set.spec;
    const maps = Object.fromEntries([...this.maps].map(([name, { data = {} }]) => [name, data]));
    const value = { spec: { template, overrides, variables, where }, maps, items: this.items };
    return this.#recipe = { value, digest: sha256(canonicalJson(value)) };
  }

  /** Returns the desired Releases on the selected Clusters, or a message if the set exceeds a limit. */
  resolve(clusters: readonly Cluster[]): DesiredRelease[] | string {
    const selected = clusters.filter((c) => !c.metadata.deletionTimestamp && selectsCluster(this.set.spec.clusters, c));
    if (this.items && selected.length * this.items.length > MAX_MEMBERS) {
      return `${selected.length} clusters with ${this.items.length} items each exceed the limit of ${MAX_MEMBERS} ` +
        "Releases: split the ReleaseSet";
    }
    const releases: DesiredRelease[] = [];
    let cost = 0;
    for (const cluster of selected) {
      const result = this.resolveCluster(cluster);
      if ((cost += result.cost) > MAX_COST) {
        return `The expressions exceed the cost limit of ${MAX_COST}: simplify them or split the ReleaseSet`;
      }
      releases.push(...result.releases);
    }
    return releases;
  }

  /** Returns the desired Releases on a Cluster, whether or not the set selects it. */
  resolveCluster(cluster: Cluster): ClusterResult {
    return this.#byCluster.getOrInsertComputed(cluster, () => this.#buildCluster(cluster));
  }

  #buildCluster(cluster: Cluster): ClusterResult {
    const { spec } = this.set;
    const steps = (spec.strategy.steps ?? []).map((step) => selectsCluster(step.clusters, cluster));
    const variable = readClusterFacts(this.set.metadata.namespace, cluster);
    const result: ClusterResult = { releases: [], cost: 0 };
    let selected: (Item | undefined)[] = [];
    for (const item of this.items ?? [undefined]) {
      const expander = usesExpressions(spec) ? new Expander().define("cluster", variable) : undefined;
      let content: DesiredRelease["content"] | undefined;
      try {
        content = this.#build(cluster, item, expander);
      } catch (error) {
        if (!(error instanceof ExpressionError)) throw error;
        content = { reason: "InvalidTemplate", message: error.message };
      }
      result.cost += expander?.cost ?? 0;
      if (!content) continue;
      // The items are sorted by name.
      selected = item && selected[0]?.name === item.name ? selected : [];
      if (selected.push(item) > 1) {
        result.releases.pop();
        const message = `${formatNames(selected.map((item) => item!.from))} have the same name: ` +
          "rename one, or set spec.items.name to distinguish them. Until then, the set deletes no Release";
        content = { reason: "InvalidItem", message, isCollision: true };
      }
      result.releases.push({ cluster, item: item?.name, steps, content });
    }
    return result;
  }

  /** Returns undefined if `spec.where` does not select the item. @throws ExpressionError */
  #build(cluster: Cluster, item: Item | undefined, expander?: Expander): DesiredRelease["content"] | undefined {
    const { metadata, spec } = this.set;
    const parts: SpecOverride[] = [];
    if (item?.error) return { reason: "InvalidItem", message: item.error };
    if (item) expander!.define("item", item.value);
    if (spec.where !== undefined) {
      const isSelected = expander!.expand(spec.where, "spec.where");
      if (isSelected === false) return undefined;
      if (isSelected !== true) throw new ExpressionError("spec.where", "the result must be true or false");
    }
    let { variables } = spec;
    for (const [i, override] of (spec.overrides ?? []).entries()) {
      if (!selectsCluster(override.clusters, cluster)) continue;
      if (override.items && !(item && override.items.includes(item.name))) continue;
      const from = `spec.overrides[${i}]`;
      variables = { ...variables, ...override.variables };
      try {
        const part = override.configMap ? this.#readOverride(override.configMap, cluster) : override.spec as JsonObject;
        if (part) parts.push({ spec: part, from });
      } catch (error) {
        return { reason: "ConfigMapIncomplete", message: `${from}: ${(error as Error).message}` };
      }
    }
    expander?.define("vars", expandStrings(expander, variables, "spec.variables"));
    // Charts name Services after the Helm release, so that name cannot start with the number of a pull request.
    const prefix = item?.head ? `${metadata.name}-` : "";
    const name = item ? truncateName(prefix + item.name, MAX_HELM_RELEASE_NAME) : metadata.name;
    const set = { name, template: spec.template, clusterNamespace: spec.clusters.namespace };
    const content = buildReleaseContent(set, cluster.metadata.name, parts, expander);
    if (!Array.isArray(content)) return item?.head ? addPullRequest(content, item, metadata.namespace) : content;
    return { reason: expander ? "InvalidTemplate" : "InvalidOverride", message: content.join("; ") };
  }

  /** Reads a cluster's override from a ConfigMap. @throws Error if the entry is invalid, or required and missing */
  #readOverride(source: ConfigMapSource, { metadata }: Cluster): JsonObject | undefined {
    const title = `ConfigMap ${this.set.metadata.namespace}/${source.name}`;
    const missing = (message: string): undefined => {
      if (source.optional) return undefined;
      throw new Error(`${message}, or set optional: true`);
    };
    const data = this.maps.get(source.name)?.data;
    if (!this.maps.has(source.name)) return missing(`${title} not found: create it`);
    const key = source.label === undefined ? metadata.name : metadata.labels?.[source.label];
    if (!key) return missing(`Cluster ${metadata.name} has no label ${source.label}: add it`);
    if (!data || !Object.hasOwn(data, key)) return missing(`${title} has no entry "${key}": add it`);
    const value = this.#parse(source.name, key, data[key]!);
    if (value instanceof Error) throw new Error(`Cannot parse entry "${key}" of ${title}: ${value.message}`);
    if (value === null) return undefined;
    if (!isObject(value)) {
      const hint = findSyntaxHint(data[key]!);
      throw new Error(`Entry "${key}" of ${title} must be a YAML map, such as "replicas: 3"${hint ? `; ${hint}` : ""}`);
    }
    return source.as === "HelmValues" ? { render: { helm: { values: value } } } : value;
  }

  #parse(name: string, key: string, text: string): JsonValue | Error {
    const id = `${name}/${key}`;
    let value = this.#parsedEntries.get(id);
    if (value !== undefined) return value;
    try {
      value = parseYaml(text).value;
    } catch (error) {
      value = error as Error;
    }
    this.#parsedEntries.set(id, value);
    return value;
  }
}

function addPullRequest(content: ReleaseContent, { head, annotations }: Item, namespace = ""): ReleaseContent {
  return {
    ...content,
    annotations: { ...content.annotations, ...annotations },
    digest: sha256(canonicalJson([content.digest, annotations])).slice(0, 16),
    head: head!,
    isInHeadNamespace: head!.repository.startsWith(`${content.spec.source.namespace ?? namespace}/`),
  };
}
