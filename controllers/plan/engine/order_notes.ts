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

/** @param releases as they are after the merge */
export function listOrderNotes(change: ReleaseChange, releases: ReleaseLookup): Consequence[] {
  const { before, after } = change;
  if (!before || !after) return [];
  const listNames = ({ spec }: Release): Set<string> => new Set(spec.dependsOn?.map(({ name }) => name));
  const missing = [...listNames(after.release).difference(listNames(before.release))]
    .filter((name) => !releases.get(dependencyKey(after.release, name)));
  const subject = after.release.spec.convertedFrom ? "It depends on" : "spec.dependsOn names";
  return [
    ...new Set(
      listUnpinnedEdits(change).map((title) =>
        `The change of ${title} bypasses the steps and approvals of the ReleaseSet, because its Releases read that object directly from the target cluster (clusterNamespace)`
      ),
    ),
    ...missing.map((name) => `${subject} Release ${name}, which does not exist, so the next rollout waits`),
  ].map((message) => ({ type: "Note", message }));
}

/** Reports a change that makes Releases wait for each other forever. @param releases as they are after the merge */
export function listNewCycles({ before, after }: ReleaseChange, releases: Informer<Release>): Consequence[] {
  const release = after && releases.get(keyOf(after.release));
  const getOrder = (
    one: Release,
  ): unknown => [one.spec.dependsOn ?? [], one.spec.clusterWave, listGeneratorNames(one), isPassive(one)];
  if (!release || isPassive(release) || (before && equalJson(getOrder(before.release), getOrder(release)))) return [];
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
