/**
 * Resolves everything that the Releases of a set read to fixed values, called pins: Git commits, chart versions, OCI
 * digests, images, chart dependencies, and ConfigMap and Secret data. A later step then renders exactly what an earlier one
 * ran.
 * @module
 */
import { type ReleaseSet, sourceObjectKey, SYNC_REQUESTED_AT } from "../../../shared/api/mod.ts";
import { readReferenceVersion } from "../../../shared/render/inputs/mod.ts";
import type { ReferenceVersions } from "../../../shared/api/state/mod.ts";
import type { ReleaseContent } from "../../../shared/api/releaseset/mod.ts";
import {
  type DesiredRelease,
  findPin,
  isFixedChart,
  listPinKeys,
  pinKey,
  type ResolvedReleaseSet,
  type ResolvedRevision,
  type ResolvedSources,
  setRevision,
  type SourcePins,
} from "../../../shared/releaseset/resolve/mod.ts";
import { sortByKey } from "../../../shared/hub/mod.ts";
import { listValuesContents, resolveCommits, verifiesTag } from "./commits.ts";
import { pinDependencies } from "./dependencies.ts";
import { resolveImages } from "./images.ts";
import { listReads } from "./parent.ts";
import { readReferences } from "./read_references.ts";
import { groupReferences, pinReferences } from "./references.ts";
import type { PinDeps } from "./types.ts";
import { resolveVersions } from "./versions.ts";

/**
 * Resolves the inputs that the set's clusters use. With `strategy.commits: Follow`, nothing is pinned.
 * @param set the current object. `desired` is cached for each generation, so its set has old annotations and status.
 */
export async function resolveSources(
  deps: PinDeps,
  set: ReleaseSet,
  desired: ResolvedReleaseSet,
  releases: readonly DesiredRelease[],
  signal: AbortSignal,
): Promise<ResolvedRevision> {
  const { revision } = desired;
  const { sourceCache: cache } = deps;
  if (set.status?.restoreRevision !== undefined) cache.references.reset();
  if (set.spec.strategy.commits === "Follow") {
    return { pins: new Map(), sources: [], artifacts: [], revision, legacyRevision: revision };
  }
  const all = releases.flatMap(({ content }) => "digest" in content ? content : []);
  const groups = groupReferences(all);
  const reads = groups.size > 0 ? listReads(deps, set, all) : [];
  // Sorted, so that the result does not depend on the order of the informer cache.
  const contents = new Map(sortByKey(new Map(all.map((content) => [pinKey(content), content]))));
  const git = await resolveCommits(deps, set, contents, signal, listValuesContents(all), all);
  const versions = resolveVersions(deps, set, contents);
  const images = resolveImages(deps, set, all);
  const pins = new Map([...git.pins, ...versions.pins]);
  const revisions = computeRevisions(deps, set, revision, contents, git.pins, versions.pins);
  const artifacts = [...cache.inPlace?.artifacts ?? []];
  let waiting = git.waiting ?? versions.waiting;

  if (waiting === undefined) {
    const dependencies = await pinDependencies(deps, set, all, pins);
    for (const [key, pin] of dependencies.pins) pins.set(key, pin);
    artifacts.push(...dependencies.artifacts);
    waiting = dependencies.waiting;
  }
  // Added only now, because a failing image must not keep the dependencies of other Releases from being pinned.
  for (const [key, pin] of images.pins) pins.set(key, pin);
  waiting ??= images.waiting;
  const keys = new Set(groups.size > 0 ? all.flatMap(listPinKeys) : []);
  const references: ReferenceVersions = new Map();
  if (waiting === undefined && groups.size > 0) {
    const objects = await readReferences(deps, set, all, [...groups.values()].flat(), reads, signal);
    if (!("message" in objects)) {
      for (const [key, pin] of await pinReferences(deps, set, groups, objects, signal)) pins.set(key, pin);
      for (const [id, object] of objects) references.set(id, readReferenceVersion(object));
    } else if (
      objects.isBrief && !isSyncPending(set) && cache.last?.desired === desired && keys.isSubsetOf(cache.last.keys)
    ) {
      // The wait is short, so return the previous result. The status then does not show the new commit yet, and does
      // not switch to WaitingForSource and back.
      return { ...cache.last.result, isBrief: true };
    } else waiting = objects.message;
  }
  const problems = [...pins.values()].flatMap((pin) => "message" in pin ? pin.message : []);
  // A set of pull requests still has to remove the closed ones.
  if (
    problems.length > 0 && !set.spec.items?.pullRequests &&
    all.every((content) => "message" in (findPin(pins, content) ?? {}))
  ) {
    waiting ??= problems[0];
  }
  const sources = [...git.sources, ...versions.sources, ...images.sources];
  const result = {
    pins,
    sources,
    reads: git.reads,
    artifacts,
    waiting,
    isBrief: git.isBrief,
    references,
    ...revisions,
  };
  cache.last = waiting === undefined ? { desired, keys, result } : undefined;
  return result;
}

function isSyncPending({ metadata, status }: ReleaseSet): boolean {
  const request = metadata.annotations?.[SYNC_REQUESTED_AT];
  return request !== undefined && request !== status?.lastSyncRequest;
}

/**
 * Computes the revision IDs that earlier versions of Convoy gave these inputs. After an upgrade, they show whether the
 * rollout in the status is still the current one.
 */
function computeRevisions(
  { repositories }: PinDeps,
  set: ReleaseSet,
  specRevision: string,
  contents: ReadonlyMap<string, ReleaseContent>,
  gitPins: SourcePins,
  versionPins: ResolvedSources["pins"],
): Pick<ResolvedRevision, "revision" | "legacyRevision"> {
  const git = new Map(
    [...gitPins].map(([key, pin]) => [key, "value" in pin && pin.fixedIn ? { ...pin, value: pin.fixedIn } : pin]),
  );
  const moving = [...versionPins].filter(([key]) => !isFixedChart(contents.get(key)!));
  const revision = setRevision(specRevision, new Map([...git, ...moving]));
  for (const [key, { spec: { source } }] of contents) {
    const value = source.git?.repository;
    const repository = value && repositories.get(sourceObjectKey({ ...set, spec: { source } }));
    if (repository && verifiesTag(repository)) git.set(key, { value, revision: "" });
  }
  return { revision, legacyRevision: setRevision(specRevision, git) };
}
