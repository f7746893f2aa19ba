/** Decides which existing objects a restore may replace, and how it changes the restored ones. @module */
import {
  activeRender,
  API_VERSION,
  FETCH_REQUESTED_AT,
  HISTORY_GAP_AFTER,
  type ReleaseSetSpec,
  type ReleaseSetStatus,
  type ReleaseSpec,
  type ReleaseStatus,
  RESTORE_CONFIRMED,
  RESTORED,
  type RestoreState,
  type SourceStatus,
  SYNC_REQUESTED_AT,
} from "../../shared/api/mod.ts";
import { equalJson, isObject, stringifyJson } from "../../shared/base/json/mod.ts";
import type { Unstructured } from "../../shared/kube/client/mod.ts";
import { VERSION_KEY } from "../storage/mod.ts";

const SERVER_MANAGERS = ["convoy-apiserver", "clusterrole-aggregation-controller"];
const SOURCE_KINDS = ["GitRepository", "HelmRegistry", "OCIRegistry"];
/** All annotations of an object must fit in 256 KiB. */
const MAX_RECORDED_MUTATIONS_BYTES = 64 * 1024;

/** Whether this is a credential or the version of running processes, so that an existing one must be preserved. */
export function isUsedByProcesses(key: string): boolean {
  return key === VERSION_KEY ||
    /^\/core\/(secrets\/[^/]+\/convoy-(artifacts|inspect)|serviceaccounts\/[^/]+\/convoy-(controller-manager|observer))$/
      .test(key);
}

/** Whether an API server created the object and no user has changed it. */
export function isBootstrapObject({ kind, spec, metadata }: Unstructured): boolean {
  if (kind === "Cluster") return isObject(spec) && spec.inCluster === true && metadata.generation === 1;
  if (kind === "Secret" && !metadata.managedFields?.length) return false;
  return (metadata.managedFields ?? []).every(({ manager }) => SERVER_MANAGERS.includes(manager ?? "")) &&
    /^(Namespace|Secret|ServiceAccount|(Cluster)?Role(Binding)?)$/.test(kind);
}

export function haveSameContent(a: Unstructured, b: Unstructured): boolean {
  const content = (
    { metadata: { labels = {}, annotations = {} }, ...rest }: Unstructured,
  ) => [labels, annotations, rest];
  return equalJson(content(a), content(b));
}

/** Changes an object so that the controllers do not act on its outdated state. */
export function markRestored(object: Unstructured, revision: number, aggregated: boolean): void {
  const { apiVersion, kind, metadata } = object;
  if (apiVersion !== API_VERSION) return;
  // An owner in the host cluster may have another UID by now, and the host would then delete the object.
  if (aggregated && metadata.ownerReferences) {
    metadata.ownerReferences = metadata.ownerReferences.filter((owner) => owner.apiVersion === API_VERSION);
  }
  if (kind === "Release" || kind === "ReleaseSet") markHistoryGap(object);
  if (kind === "Release") {
    const renderRef = activeRender(object.status as ReleaseStatus | undefined)?.renderRef;
    const syncRequest = metadata.annotations?.[SYNC_REQUESTED_AT];
    const state: RestoreState = {
      revision,
      renderRef,
      syncRequest,
      requests: listRequests(object.spec as ReleaseSpec),
      ...(metadata.deletionTimestamp && { deleting: true }),
    };
    const { [RESTORE_CONFIRMED]: _, ...annotations } = metadata.annotations ?? {};
    metadata.annotations = { ...annotations, [RESTORED]: stringifyJson(state) };
  } else if (kind === "ReleaseSet") {
    object.status = { ...(isObject(object.status) && object.status), restoreRevision: revision };
  } else if (kind === "Notification") {
    // Its pending message may have been delivered since the backup. It starts again as after a change of its spec.
    object.status = { observedGeneration: 0 };
  } else if (SOURCE_KINDS.includes(kind)) {
    // The status describes artifacts, which are not in the backup.
    const { commitsRef } = (object.status ?? {}) as SourceStatus;
    if (commitsRef) object.status = { commitsRef };
    else delete object.status;
    metadata.annotations = { ...metadata.annotations, [FETCH_REQUESTED_AT]: `restore-${revision}` };
  }
}

function markHistoryGap({ metadata, spec, status }: Unstructured): void {
  const { history = [], revisions = [] } = (status ?? {}) as Pick<ReleaseSetStatus, "history" | "revisions">;
  const { pins = [] } = (spec ?? {}) as Pick<ReleaseSetSpec, "pins">;
  const last = [
    ...pins.flatMap(({ at }) => at ?? []),
    ...history.map(({ startedAt }) => startedAt),
    ...revisions.map(({ createdAt }) => createdAt),
  ].sort((a, b) => Date.parse(a) - Date.parse(b)).at(-1);
  if (last) metadata.annotations = { ...metadata.annotations, [HISTORY_GAP_AFTER]: last };
}

function listRequests({ pin, mutations = [], lifecycle, desiredState }: ReleaseSpec): RestoreState["requests"] {
  const fits = new TextEncoder().encode(stringifyJson(mutations)).length <= MAX_RECORDED_MUTATIONS_BYTES;
  return { pin, lifecycle, desiredState, ...(fits && { mutations }) };
}

/** Suspends a ReleaseSet that replaces another spec. It would otherwise revert its Releases that are not in the backup. */
export function suspendIfChanged(restored: Unstructured, current: Unstructured): void {
  const content = ({ spec }: Unstructured) => ({ ...spec as object, approvals: null });
  if (equalJson(content(restored), content(current))) return;
  restored.spec = { ...restored.spec as object, suspend: true };
  restored.metadata.generation = Math.max(restored.metadata.generation ?? 0, current.metadata.generation ?? 0) + 1;
}
