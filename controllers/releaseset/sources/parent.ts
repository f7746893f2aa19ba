/**
 * Describes a set that another Release, its parent, applies from Git. One commit can change both the set's spec and the
 * files that its Releases render, so the set must not roll that commit out before the parent has applied it.
 * @module
 */
import { listSourceUses, type Release, type ReleaseSet } from "../../../shared/api/mod.ts";
import type { ReleaseContent } from "../../../shared/api/releaseset/mod.ts";
import { getOwner } from "../../../shared/cluster/target/mod.ts";
import type { Child } from "../../../shared/hub/parent/mod.ts";
import { type DesiredRelease, getHeadIn } from "../../../shared/releaseset/resolve/mod.ts";
import { getSourceArtifact, type SourceDeps, sourceKey } from "../../../shared/hub/source_use/mod.ts";

/** Returns the set with the current revisions of its sources, or undefined if no Release manages it. */
export function describeChild(
  sources: SourceDeps,
  set: ReleaseSet,
  desired: readonly DesiredRelease[],
): Child | undefined {
  if (!getOwner(set)) return undefined;
  const contents = desired.flatMap(({ content }) => "digest" in content ? content : []);
  return { kind: "ReleaseSet", object: set, readerUid: set.metadata.uid, reads: listReads(sources, set, contents) };
}

/** Lists the distinct sources of the contents with their current revisions. */
export function listReads(sources: SourceDeps, set: ReleaseSet, contents: readonly ReleaseContent[]): Child["reads"] {
  const uses = contents.flatMap((content) =>
    listSourceUses({ ...set, spec: content.spec, status: {} } as Release)
      // No parent applies the commit of a pull request.
      .filter(({ spec }) => !getHeadIn(content, spec.source.git?.repository))
  );
  const distinct = new Map(uses.map((use) => [`${sourceKey(use)} ${JSON.stringify(use.spec.source.oci)}`, use]));
  return [...distinct.values()].map((use) => ({ use, revision: getSourceArtifact(use, sources)?.revision }));
}
