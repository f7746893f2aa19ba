/** Records the fetch of each new revision as the root span of its trace. @module */
import { ORIGINAL_REPOSITORY_ANNOTATION } from "../../../shared/api/mod.ts";
import { recordSpan } from "../../../shared/base/tracing/mod.ts";
import type { Condition, KubeObject } from "../../../shared/kube/client/mod.ts";
import { findCondition } from "../../../shared/kube/controller/mod.ts";
import { getTraceKey } from "../../../shared/release/diff/mod.ts";

interface Artifact {
  revision?: string | undefined;
  /** Unset for a followed image, which has no trace. */
  digest?: string | undefined;
}

interface FetchedStatus {
  conditions?: Condition[] | undefined;
  artifact?: Artifact | undefined;
  artifacts?: Artifact[] | undefined;
}

/** Records the revisions and the failure that `status` adds to a source. A poll that finds nothing new has no span. */
export function recordFetchSpans(
  kind: string,
  { metadata: { namespace = "", name, annotations }, status: before = {} }: KubeObject & {
    status?: FetchedStatus | undefined;
  },
  status: FetchedStatus,
  times: { start: number; end: number },
): void {
  const attributes = { "convoy.source": `${kind}/${namespace}/${name}` };
  for (const revision of listRevisions(status).difference(listRevisions(before))) {
    const trace = getTraceKey(kind, namespace, name, revision);
    const identity = annotations?.[ORIGINAL_REPOSITORY_ANNOTATION] ? { name: "pin" } : { name: "fetch", key: trace };
    const span = { ...identity, trace, ...times, result: "Succeeded" };
    recordSpan({ ...span, attributes: { ...attributes, "convoy.revision": revision } });
  }
  const ready = findCondition(status.conditions, "Ready");
  if (ready?.status === "False" && ready.reason !== findCondition(before.conditions, "Ready")?.reason) {
    recordSpan({ name: "fetch", ...times, result: ready.reason, isFailure: true, attributes });
  }
}

function listRevisions({ artifact, artifacts = [] }: FetchedStatus): Set<string> {
  return new Set([artifact, ...artifacts].flatMap((one) => one?.digest && one.revision ? [one.revision] : []));
}
