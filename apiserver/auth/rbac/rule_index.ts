/**
 * Indexes a subject's RBAC rules by verb, group, resource and name, so that authorization does not scan them.
 * @module
 */
import type { RequestAttributes } from "../../generic/mod.ts";
import { type PolicyRule, ruleAllows, urlCovers } from "./model.ts";

/** The rules that one binding grants. If the role does not exist, `rules` is empty and `error` is set. */
export interface Grant {
  rules: readonly PolicyRule[];
  /** Describes the binding, for example `ClusterRoleBinding "x" of ClusterRole "y" to Group "z"`. */
  source(): string;
  error?: string;
}

/** When several grants allow a request, the one with the lowest rank is reported. */
interface RankedGrant {
  rank: number;
  grant: Grant;
}

/** The first grant without `resourceNames`, and the first grant for each listed name. */
interface Bucket {
  any?: RankedGrant;
  names?: Map<string, RankedGrant>;
}

/** A rule with more combinations of verb, group, resource and name than this is scanned instead of indexed. */
const MAX_COMBINATIONS = 5_000;

export class RuleIndex {
  /** Errors for bindings whose role could not be resolved. */
  readonly errors: readonly string[];
  readonly #resources = new Map<string, Map<string, Map<string, Bucket>>>();
  readonly #urls = new Map<string, Map<string, RankedGrant>>();
  readonly #unindexed: { rule: PolicyRule; ranked: RankedGrant }[] = [];

  constructor(grants: Iterable<Grant>) {
    const errors: string[] = [];
    let rank = 0;
    for (const grant of grants) {
      if (grant.error) errors.push(grant.error);
      const ranked = { rank: rank++, grant };
      for (const rule of grant.rules) this.#add(rule, ranked);
    }
    this.errors = errors;
  }

  /** Returns the first grant that allows the request. */
  find(request: RequestAttributes): Grant | undefined {
    let found: RankedGrant | undefined;
    const consider = (ranked: RankedGrant | undefined) => {
      if (ranked && (!found || ranked.rank < found.rank)) found = ranked;
    };
    for (const verb of request.verb === "*" ? ["*"] : [request.verb, "*"]) {
      if (request.isResourceRequest) this.#findResource(verb, request, consider);
      else {
        const urls = this.#urls.get(verb);
        consider(urls?.get(request.path));
        for (const [url, ranked] of urls ?? []) if (urlCovers(url, request.path)) consider(ranked);
      }
    }
    for (const { rule, ranked } of this.#unindexed) if (ruleAllows(rule, request)) consider(ranked);
    return found?.grant;
  }

  #findResource(verb: string, request: RequestAttributes, consider: (ranked: RankedGrant | undefined) => void): void {
    const groups = this.#resources.get(verb);
    if (!groups) return;
    const resources = request.subresource
      ? [`${request.resource}/${request.subresource}`, "*", `*/${request.subresource}`]
      : [request.resource, "*"];
    for (const group of [request.group, "*"]) {
      const byResource = groups.get(group);
      if (!byResource) continue;
      for (const resource of resources) {
        const bucket = byResource.get(resource);
        consider(bucket?.any);
        consider(bucket?.names?.get(request.name));
      }
    }
  }

  #add(rule: PolicyRule, ranked: RankedGrant): void {
    const { verbs, apiGroups, resources, resourceNames, nonResourceURLs } = rule;
    const combinations = verbs.length *
      (apiGroups.length * resources.length * Math.max(1, resourceNames.length) + nonResourceURLs.length);
    if (combinations > MAX_COMBINATIONS) return void this.#unindexed.push({ rule, ranked });
    for (const verb of verbs) {
      for (const url of nonResourceURLs) {
        const urls = getOrCreateMap(this.#urls, verb);
        if (!urls.has(url)) urls.set(url, ranked);
      }
      for (const group of apiGroups) {
        for (const resource of resources) {
          const buckets = getOrCreateMap(getOrCreateMap(this.#resources, verb), group);
          const bucket = buckets.getOrInsert(resource, {});
          if (resourceNames.length === 0) bucket.any ??= ranked;
          for (const name of resourceNames) {
            const names = bucket.names ??= new Map();
            if (!names.has(name)) names.set(name, ranked);
          }
        }
      }
    }
  }
}

function getOrCreateMap<V>(outer: Map<string, Map<string, V>>, key: string): Map<string, V> {
  return outer.getOrInsertComputed(key, () => new Map<string, V>());
}
