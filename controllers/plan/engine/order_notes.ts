/** Finds the ways in which a change departs from the order that a reviewer would assume. @module */
import {
  listGeneratorNames,
  listValueReferences,
  type Release,
  RELEASE_SET,
  type ReleaseLookup,
} from "../../../shared/api/mod.ts";
import { readApplicationName } from "../../../shared/api/state/mod.ts";
import { checkCycle } from "../../../shared/release/gates/dependencies.ts";
import { type Informer, keyOf } from "../../../shared/kube/client/mod.ts";
import { findEdited } from "../predict/placeholders/references.ts";
import type { Consequence } from "../../../shared/api/plan/mod.ts";
import { equalJson } from "../../../shared/base/json/mod.ts";
import { dependencyKey, isPassive } from "../../../shared/release/common/mod.ts";
import type { ReleaseChange } from "../predict/types.ts";

/** A set does not pin the ConfigMaps and Secrets on a target cluster, so its Releases get their changes at once. */
export function listUnpinnedEdits({ before, after }: ReleaseChange): string[] {
  if (!before || !after?.release.metadata.labels?.[RELEASE_SET]) return [];
  return listValueReferences(before.release.spec.render)
    .filter((from) => from.clusterNamespace && !equalJson(findEdited(before, from), findEdited(after, from)))
    .map(({ kind, clusterNamespace, name }) => `${kind} ${clusterNamespace}/${name}`);
}

export function listBypassNotes(change: ReleaseChange): Consequence[] {
  return [...new Set(listUnpinnedEdits(change))].map((title) => ({
    type: "Note",
    message:
      `The change of ${title} bypasses the steps and approvals of the ReleaseSet, because its Releases read that object directly from the target cluster (clusterNamespace)`,
  }));
}

/**
 * Reports each new dependency that does not exist, and a new cycle. Neither needs a render.
 * @param releases as they are after the merge
 */
export function checkDependencies(
  before: Release | undefined,
  after: Release | undefined,
  releases: Informer<Release>,
): Consequence[] {
  if (!after) return [];
  return [...before ? listMissingDependencies(before, after, releases) : [], ...listNewCycles(before, after, releases)];
}

function listMissingDependencies(before: Release, after: Release, releases: ReleaseLookup): Consequence[] {
  const listNames = ({ spec }: Release): Set<string> => new Set(spec.dependsOn?.map(({ name }) => name));
  const subject = after.spec.convertedFrom ? "It depends on" : "spec.dependsOn names";
  return [...listNames(after).difference(listNames(before))]
    .filter((name) => !releases.get(dependencyKey(after, name)))
    .map((name) => ({
      type: "Note",
      message: `${subject} Release ${name}, which does not exist, so the next rollout waits`,
    }));
}

function listNewCycles(before: Release | undefined, after: Release, releases: Informer<Release>): Consequence[] {
  const release = releases.get(keyOf(after));
  const getOrder = (
    one: Release,
  ): unknown => [one.spec.dependsOn ?? [], one.spec.clusterWave, listGeneratorNames(one), isPassive(one)];
  if (!release || isPassive(release) || (before && equalJson(getOrder(before), getOrder(release)))) return [];
  const cycle = checkCycle(releases, release);
  if (!cycle) return [];
  const rename = (name: string): string => {
    const member = releases.get(dependencyKey(release, name));
    return (member && readApplicationName(member)) ?? name;
  };
  // In the message, replace the name of each Release that was converted from Argo CD or Flux with the application's
  // name in that tool. The pattern finds those Releases by the dot in their names.
  return [{ type: "Reject", message: cycle.message.replace(/[\w-]+(\.[\w-]+)+/g, rename) }];
}
