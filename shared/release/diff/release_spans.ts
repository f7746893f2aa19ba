/** Places the spans of a Release in the trace of a revision. Every process derives the same keys from the status. @module */
import type { HistoryEntry } from "../../api/history/mod.ts";
import { getClusterRef, getSourceRef, getValuesUse, isHubOnly, type Release } from "../../api/mod.ts";
import type { FinishedSpan } from "../../base/tracing/mod.ts";

type Change = Pick<HistoryEntry, "revision" | "valuesRevision" | "rollbackOf">;

/**
 * Returns the key of a revision's trace. Users compute trace IDs from it, so its format must not change. A commit has one
 * trace in a namespace, because a ReleaseSet deploys it from another GitRepository, without a branch.
 */
export function getTraceKey(kind: string, namespace: string, name: string, revision: string): string {
  if (kind === "GitRepository") return `${kind}/${namespace}/${revision.slice(revision.lastIndexOf("@") + 1)}`;
  return `${kind}/${namespace}/${name}/${revision}`;
}

/** Returns the key of the span of a history entry. */
export function getRolloutKey({ metadata }: Release, { startedAt }: HistoryEntry): string {
  return `${metadata.uid}/${startedAt}`;
}

/**
 * Returns the trace and the common attributes for the last of a Release's changes. The trace is that of the source's
 * revision, or of the values repository's if that changed later. An automatic rollback stays with the revision that failed.
 */
export function getChangeTrace(
  release: Release,
  changes: readonly Change[],
): Pick<FinishedSpan, "trace" | "attributes"> {
  const last = changes.at(-1)!;
  const cause = changes.findLast(({ rollbackOf }) => !rollbackOf) ?? last;
  const previous = changes.slice(0, changes.indexOf(cause)).findLast(({ revision, valuesRevision }) =>
    revision !== cause.revision || valuesRevision !== cause.valuesRevision
  );
  const values = previous?.revision === cause.revision && cause.valuesRevision ? getValuesUse(release) : undefined;
  const { resource, namespace, name } = getSourceRef(values ?? release);
  const cluster = isHubOnly(release) ? undefined : getClusterRef(release);
  return {
    trace: getTraceKey(resource.kind, namespace, name, values ? cause.valuesRevision! : cause.revision),
    attributes: {
      "convoy.release": `${release.metadata.namespace}/${release.metadata.name}`,
      "convoy.cluster": cluster && `${cluster.namespace}/${cluster.name}`,
      "convoy.revision": last.revision,
      "convoy.values_revision": last.valuesRevision,
    },
  };
}
