/**
 * Pins a Release "in place": to the commit, versions and data that it follows now, without updating it to a new
 * revision of the set. This applies to an outdated or held Release that an earlier version of Convoy or
 * `strategy.commits: Follow` left without pins. It would otherwise deploy every new commit before its step allows that.
 * @module
 */
import {
  getRestoreState,
  listSourceUses,
  ORIGINAL_REPOSITORY_ANNOTATION,
  type Release,
  type ReleaseSet,
  REMOVED,
  SET_REVISION,
} from "../../../shared/api/mod.ts";
import type { ReleaseContent } from "../../../shared/api/releaseset/mod.ts";
import { inParallel } from "../../../shared/base/runtime/mod.ts";
import { findPin, pinContent, pinKey, withholdsReferences } from "../../../shared/releaseset/resolve/mod.ts";
import { getSourceObject } from "../../../shared/hub/source_use/mod.ts";
import { listHubReferences } from "../../../shared/render/inputs/mod.ts";
import { amendRelease } from "../members.ts";
import type { ObservedMember } from "../../../shared/releaseset/members/members.ts";
import { listValuesContents, resolveCommits } from "./commits.ts";
import { pinDependencies } from "./dependencies.ts";
import { resolveImages } from "./images.ts";
import { groupReferences, pinReferences } from "./references.ts";
import type { PinDeps } from "./types.ts";
import { resolveVersions } from "./versions.ts";

/**
 * Pins the members that still follow an input. It waits for a later reconcile while a source is being fetched.
 * @param members compared with the revisions of their steps, without those that this reconcile has written
 */
export async function pinInPlace(
  deps: PinDeps,
  set: ReleaseSet,
  members: readonly ObservedMember[],
  signal: AbortSignal,
): Promise<void> {
  const { sourceCache: cache } = deps;
  const isEnabled = set.spec.strategy.commits !== "Follow" && !set.spec.suspend;
  // A Release that is exactly as its revision specifies stays so, even if that revision pins nothing.
  const releases = members.flatMap(({ live, content }) =>
    live && live.metadata.annotations?.[SET_REVISION] !== content?.digest ? live : []
  );
  const unpinned = isEnabled ? releases.filter((release) => canPin(release) && followsInputs(deps, release)) : [];
  if (unpinned.length === 0) return cache.inPlace = undefined;
  const all = unpinned.map(({ metadata, spec }): ReleaseContent => {
    return { labels: {}, annotations: {}, spec, digest: metadata.annotations![SET_REVISION]! };
  });
  const contents = new Map(all.map((content) => [pinKey(content), content]));
  const withoutSnapshots = (uses: ReadonlyMap<string, ReleaseContent>): Map<string, ReleaseContent> =>
    new Map([...uses].filter(([, { spec }]) => !isSnapshot(deps, { ...set, spec, status: {} } as Release)));
  const values = withoutSnapshots(listValuesContents(all));
  const git = await resolveCommits(deps, set, withoutSnapshots(contents), signal, values, all);
  const versions = resolveVersions(deps, set, contents);
  const pins = new Map([...git.pins, ...versions.pins]);
  cache.inPlace = { pins, artifacts: [] };
  if (git.waiting ?? versions.waiting) return;
  const dependencies = await pinDependencies(deps, set, all, pins);
  cache.inPlace.artifacts = dependencies.artifacts;
  const images = resolveImages(deps, set, all);
  if (dependencies.waiting ?? images.waiting) return;
  const groups = groupReferences(all);
  const references = [...groups.values()].flat();
  const objects = await cache.inPlaceObjects.read(deps, set.metadata.namespace ?? "", references, false, signal);
  for (
    const [key, pin] of [
      ...dependencies.pins,
      ...images.pins,
      ...await pinReferences(deps, set, groups, objects, signal),
    ]
  ) {
    pins.set(key, pin);
  }
  await inParallel([...all.entries()], async ([index, content]) => {
    const pin = findPin(pins, content);
    if (!pin || "message" in pin || withholdsReferences(unpinned[index]!, pin)) return;
    const pinned = pinContent(content, pin);
    if (pinned !== content) await amendRelease(deps.client, set, unpinned[index]!, pinned, signal);
  });
}

function canPin(release: Release): boolean {
  const { metadata, spec, status } = release;
  // Version 0.1.0 stored no appliedSettings. Without it, any spec change reapplies the Release and reverts its drift.
  const mayRevertDrift = status?.source !== undefined && status.appliedSettings === undefined;
  return !spec.pinnedInputs && (metadata.annotations?.[SET_REVISION] ?? REMOVED) !== REMOVED &&
    !metadata.deletionTimestamp &&
    !mayRevertDrift && !getRestoreState(release);
}

function followsInputs(deps: PinDeps, release: Release): boolean {
  const { images = [], source: { chart, oci } } = release.spec;
  return listHubReferences(release.spec).length > 0 || images.length > 0 || chart !== undefined ||
    (oci !== undefined && !oci.digest && !oci.resolved) ||
    listSourceUses(release).some((use) => use.spec.source.git && !isSnapshot(deps, use)) ||
    Boolean(getSourceObject(deps, release)?.status?.dependencies?.length);
}

function isSnapshot(deps: PinDeps, use: Release): boolean {
  return getSourceObject(deps, use)?.metadata.annotations?.[ORIGINAL_REPOSITORY_ANNOTATION] !== undefined;
}
