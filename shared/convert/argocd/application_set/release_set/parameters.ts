/** The parameters that an ApplicationSet's generators produce. @module */
import type { PullRequestsSpec } from "../../../../api/mod.ts";
import type { ClusterSelection } from "../../../../api/releaseset/mod.ts";
import { isObject, type JsonObject, type JsonValue } from "../../../../base/json/mod.ts";
import type { SecretOrigin } from "../../../conversion.ts";
import type { ProjectContext } from "../../context.ts";
import type { Placeholders } from "../../placeholders.ts";
import { mergeValues } from "../parameters.ts";
import type { Lookup, TemplateRenderer } from "./template.ts";

export interface GitItems {
  repoURL: string;
  revision: string | undefined;
  /** `spec.items` without the repository. */
  patterns: { directories?: string[]; files?: string[]; exclude?: string[] };
  /** A unique `spec.items.name`, for when the name of the Applications cannot provide one. */
  name: string | undefined;
}

export interface PullRequestItems {
  /** `spec.pullRequests` of the GitRepository. */
  listing: Omit<PullRequestsSpec, "limit">;
  /** The web address of the Git host. */
  origin: string;
  /** The target branch, unless it is the default one. */
  branch: string | undefined;
  interval: string | undefined;
  /** What changes its meaning, by parameter or field. Entries are added while the template is converted. */
  differences: Map<string, string>;
}

/** One set of parameters. With `clusters`, `git`, `pullRequests` or `items`, it stands for many Applications, through placeholders. */
export interface Parameters {
  /** Values by dotted name. A map or list is also stored under its own name. */
  values: Map<string, JsonValue>;
  /** Provide the names that cannot be listed, such as a cluster's labels. */
  lookups?: Lookup[];
  clusters?: ClusterSelection | undefined;
  git?: GitItems | undefined;
  pullRequests?: PullRequestItems;
  items?: JsonObject[] | undefined;
  /** CEL conditions that select the Releases. */
  where?: string[];
  /** Values that a merge generator replaces for some clusters. */
  layers?: { clusters: ClusterSelection; values: Map<string, JsonValue> }[];
}

export interface SetContext extends ProjectContext {
  /** Returns the paths that a Git generator selects and the content of the files, if its repository is available. */
  readMatches?(source: Omit<GitItems, "name">): { paths: string[]; contents?: JsonValue[] | undefined } | undefined;
  /** The namespace of the ApplicationSet, or "" if it is not set. */
  namespace: string;
  placeholders: Placeholders;
  renderer: TemplateRenderer;
  isGo: boolean;
  /** Returns the name that a Secret of the ApplicationSet's namespace has in Convoy's, and reports how to copy it. */
  copySecret(origin: Pick<SecretOrigin, "name" | "part" | "keys">): string;
  /** The generators that are evaluated now, instead of by the ReleaseSet. */
  expand: readonly ("git" | "clusters")[];
}

export function lookUp({ values, lookups = [] }: Parameters, name: string): JsonValue | undefined {
  if (name === "") {
    return Object.fromEntries([...values].filter(([key]) => !key.includes(".") || !values.has(key.split(".")[0]!)));
  }
  return values.has(name) ? values.get(name) : lookups.map((lookup) => lookup(name)).find((v) => v !== undefined);
}

export function flatten(value: JsonValue, prefix = "", into = new Map<string, JsonValue>()): Map<string, JsonValue> {
  if (prefix) into.set(prefix, value);
  if (!isObject(value) && !Array.isArray(value)) return into;
  for (const [key, child] of Object.entries(value)) flatten(child, prefix ? `${prefix}.${key}` : key, into);
  return into;
}

/** With Go templates, maps merge at every depth and lists are replaced. Otherwise Argo CD knows only the dotted names. */
export function mergeFlattened(base: Parameters, override: Parameters, { isGo }: SetContext): Map<string, JsonValue> {
  const merged = new Map(base.values);
  for (const [key, value] of override.values) {
    const old = isGo ? merged.get(key) : undefined;
    if (old && typeof old === "object" && !(isObject(old) && isObject(value))) {
      for (const name of flatten(old, key).keys()) merged.delete(name);
    }
    merged.set(key, mergeValues(old, value));
  }
  return merged;
}
