/** Resolves all sources of a ReleaseSet to the revisions that it rolls out. @module */
import {
  getSourceRef,
  type HelmRegistry,
  type OCIRegistry,
  type RequestedArtifact,
  sourceObjectKey,
} from "../../../shared/api/mod.ts";
import type { Informer } from "../../../shared/kube/client/mod.ts";
import { type CommitDeps, type CommitResolver, listValuesContents, verifiesTag } from "./commits.ts";
import {
  type DesiredRelease,
  findPin,
  findUsableSource,
  pinKey,
  type ResolvedReleaseSet,
  type ResolvedSources,
  setRevision,
} from "../../common/release_set/mod.ts";
import { resolveVersions } from "./versions.ts";
import { sortByKey } from "../../common/mod.ts";

export type Registries = Readonly<Record<RequestedArtifact["kind"], Informer<HelmRegistry | OCIRegistry>>>;

interface ResolvedRevision extends ResolvedSources {
  /** The value of `status.revision`. */
  revision: string;
  /** The same rollout's revision as stored by Convoy versions that pinned neither registries nor signed tags. */
  legacyRevision: string;
}

/** Resolves the sources that the set's clusters use. With `strategy.commits: Follow`, nothing is pinned. */
export async function resolveSources(
  deps: CommitDeps & { commits: CommitResolver; registries: Registries },
  desired: ResolvedReleaseSet,
  releases: readonly DesiredRelease[],
  signal: AbortSignal,
): Promise<ResolvedRevision> {
  const { set, revision } = desired;
  if (set.spec.strategy.commits === "Follow") {
    return { pins: new Map(), sources: [], revision, legacyRevision: revision };
  }
  const all = releases.flatMap(({ content }) => "digest" in content ? content : []);
  // The order must not depend on the cache.
  const contents = new Map(sortByKey(new Map(all.map((content) => [pinKey(content), content]))));
  const git = await deps.commits.resolve(deps, set, contents, signal, listValuesContents(all), all);
  const versions = resolveVersions(
    contents,
    ({ spec }, kind) => findUsableSource(deps.listGrants, set, deps.registries[kind], getSourceRef({ ...set, spec })),
  );
  const pins = new Map([...git.pins, ...versions.pins]);
  const problems = [...pins.values()].flatMap((pin) => "message" in pin ? pin.message : []);
  const isBlocked = problems.length > 0 && all.every((content) => "message" in (findPin(pins, content) ?? {}));

  const legacyPins = new Map(git.pins);
  for (const [key, { spec: { source } }] of contents) {
    const value = source.git?.repository;
    const repository = value && deps.repositories.get(sourceObjectKey({ ...set, spec: { source } }));
    if (repository && verifiesTag(repository)) legacyPins.set(key, { value, revision: "" });
  }
  return {
    pins,
    sources: [...git.sources, ...versions.sources],
    waiting: git.waiting ?? versions.waiting ?? (isBlocked ? problems[0] : undefined),
    revision: setRevision(revision, pins),
    legacyRevision: setRevision(revision, legacyPins),
  };
}
