/** Finds the ReleaseSets that have yet to create a Release for the commits of a GitRepository. @module */
import {
  type Cluster,
  followsSameRef,
  type GitRepository,
  type Notification,
  parseCommit,
  type Release,
  type ReleaseSet,
} from "../../shared/api/mod.ts";
import { hasSetExpression } from "../../shared/api/releaseset/mod.ts";
import { isCurrent } from "../../shared/api/state/mod.ts";
import type { JsonObject } from "../../shared/base/json/mod.ts";
import { releaseName } from "../../shared/hub/mod.ts";
import { type DesiredRelease, ResolutionCache, resolveSet } from "../../shared/releaseset/resolve/mod.ts";
import { maySelect, maySelectSet, type MemberInputs, outlineSet } from "./set_outline.ts";

/** Whether a GitRepository gets the commits. The namespace defaults to that of the set. */
type IsFollowed = (namespace: string | undefined, name: string) => boolean;

/** Serves one Notification. */
export class IncompleteSetFinder {
  /** By UID. */
  #cache = new Map<string, ResolutionCache>();

  constructor(private readonly inputs: MemberInputs) {}

  /**
   * Returns the sets that lack a selected Release of the repository, or whose Releases are unknown.
   * @param existing the Releases of the namespace's sets, each with whether it uses the repository
   */
  async find(
    notification: Notification,
    repository: GitRepository,
    existing: ReadonlyMap<string, boolean>,
  ): Promise<ReleaseSet[]> {
    const isFollowed: IsFollowed = (namespace, name) =>
      followsSameRef(
        this.inputs.hub.repositories.get(`${namespace ?? notification.metadata.namespace}/${name}`),
        repository,
      );
    const previous = this.#cache;
    const incomplete: ReleaseSet[] = [];
    this.#cache = new Map();
    for (const set of this.inputs.listSets(notification.metadata.namespace!)) {
      if (set.metadata.deletionTimestamp || set.spec.items?.pullRequests || !mayUse(set, isFollowed)) continue;
      const cached = previous.get(set.metadata.uid!) ?? new ResolutionCache();
      this.#cache.set(set.metadata.uid!, cached);
      const desired = await this.#listDesired(set, cached, repository, isFollowed);
      const isMissing = (release: DesiredRelease): boolean =>
        maySelect(notification, set, release) && lacksRelease(set, release, isFollowed, existing);
      if (desired ? desired.some(isMissing) : maySelectSet(notification, set)) incomplete.push(set);
    }
    return incomplete;
  }

  /** Returns undefined if the Releases are unknown. */
  async #listDesired(
    set: ReleaseSet,
    cache: ResolutionCache,
    repository: GitRepository,
    isFollowed: IsFollowed,
  ): Promise<DesiredRelease[] | undefined> {
    const result = await resolveSet(this.inputs.hub, outlineSet(set, pickSource), { cache });
    if ("error" in result) return undefined;
    const { resolved, listing, selected, desired } = result;
    const from = set.spec.items?.git;
    const hasMoved = from && isFollowed(from.namespace, from.repository) &&
      parseCommit(listing.revision) !== parseCommit(repository.status?.artifact?.revision);
    if (hasMoved || typeof desired === "string") return undefined;
    // The set waits for a Cluster that it lists by name, so the commit has not reached all of its Releases.
    const missing = new Set(set.spec.clusters.names).difference(new Set(selected.map(({ metadata }) => metadata.name)));
    const awaited = [...missing].flatMap((name) => resolved.resolveCluster({ metadata: { name } } as Cluster).releases);
    return [...desired, ...awaited];
  }
}

function lacksRelease(
  set: ReleaseSet,
  { cluster, item, content }: DesiredRelease,
  isFollowed: IsFollowed,
  existing: ReadonlyMap<string, boolean>,
): boolean {
  const usesRepository = existing.get(releaseName(set.metadata.name, cluster.metadata.name, item));
  // The source of such a Release is known only once it exists.
  if (!("digest" in content) || readsSpecs(set)) return usesRepository === undefined;
  const { source, observeOnly } = content.spec;
  return !usesRepository && !observeOnly &&
    listRepositories(content.spec).some((name) => isFollowed(source.namespace, name));
}

function mayUse(set: ReleaseSet, isFollowed: IsFollowed): boolean {
  const { template, overrides = [] } = set.spec;
  const specs = [template.spec, ...overrides.map(({ spec }) => spec)] as (Partial<Release["spec"]> | undefined)[];
  const namespaces = specs.map((spec) => spec?.source?.namespace);
  const mayFollow = (name: string): boolean =>
    namespaces.some((namespace) =>
      hasSetExpression(name) || hasSetExpression(namespace) || isFollowed(namespace, name)
    );
  if (specs.flatMap(listRepositories).some(mayFollow)) return true;
  return readsSpecs(set) &&
    (!isCurrent(set.status, set) ||
      (set.status?.sources ?? []).some(({ namespace, name }) => isFollowed(namespace, name)));
}

function listRepositories(spec: Partial<Release["spec"]> | undefined): string[] {
  return [spec?.source?.git?.repository, spec?.render?.helm?.valuesRepository].filter((name) => name !== undefined);
}

/** Whether a ConfigMap can override any field of the set's Releases. */
function readsSpecs({ spec }: ReleaseSet): boolean {
  return (spec.overrides ?? []).some(({ configMap }) => configMap && configMap.as !== "HelmValues");
}

function pickSource(spec: JsonObject): JsonObject {
  const picked = Object.fromEntries(Object.entries(spec).filter(([key]) => key === "source" || key === "observeOnly"));
  const valuesRepository = (spec as Partial<Release["spec"]>).render?.helm?.valuesRepository;
  return valuesRepository === undefined ? picked : { ...picked, render: { helm: { valuesRepository } } };
}
