/** Says what the deletion of a ReleaseSet leaves behind, for plans, prune confirmations and the web UI. @module */
import { RELEASE_SET } from "../metadata_keys.ts";
import { GROUP, RELEASE_SETS } from "../resources.ts";

/** The label of a set with a longer name has a digest. */
const MAX_LABEL = 63;

interface DeletedObject {
  group?: string | undefined;
  kind: string;
  namespace?: string | undefined;
  name: string;
}

export function isReleaseSet({ group, kind }: DeletedObject): boolean {
  return group === GROUP && kind === RELEASE_SETS.kind;
}

/** Returns undefined if none of the objects is a ReleaseSet. */
export function explainDeletedSets(objects: readonly DeletedObject[]): string | undefined {
  const [set, ...others] = objects.filter(isReleaseSet);
  if (!set) return undefined;
  const label = others.length === 0 && set.name.length <= MAX_LABEL ? set.name : "NAME";
  const namespace = set.namespace && others.every(({ namespace }) => namespace === set.namespace)
    ? ` -n ${set.namespace}`
    : "";
  return "The Releases of a deleted ReleaseSet stay, and their applications keep running. To uninstall them " +
    `afterwards, run "convoy delete${namespace} -l ${RELEASE_SET}=${label}"`;
}
