/** Compares the revisions of Releases that share a GitRepository through `helm.valuesRepository`. @module */
import { listSourceUses, type Release } from "../../api/mod.ts";
import { sourceKey } from "../../hub/source_use/mod.ts";

interface Revisions {
  revision: string;
  valuesRevision?: string | undefined;
}

/** Whether `other` is at another commit of a repository from which at least one of the two Releases reads values. */
export function hasOtherValuesCommit(other: Release, release: Release, rendered: Revisions): boolean {
  const revisionOf = (from: Revisions | undefined, use: number) => use === 0 ? from?.revision : from?.valuesRevision;
  return listSourceUses(release).some((own, i) =>
    listSourceUses(other).some((theirs, j) =>
      i + j > 0 && sourceKey(own) === sourceKey(theirs) &&
      revisionOf(rendered, i) !== revisionOf(other.status?.source, j)
    )
  );
}
