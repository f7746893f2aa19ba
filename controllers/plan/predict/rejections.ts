/** Decides whether the failure of a dry run shows that the rollout fails. @module */
import { typingErrors } from "../../../shared/cluster/apply/mod.ts";
import { isKubeMessage, type KubeMessage, StatusError, type Unstructured } from "../../../shared/kube/client/mod.ts";
import type { EntryKey } from "../../../shared/status/inventory/mod.ts";
import { findCustomKinds } from "../../../shared/release/desired/items.ts";
import { isTransient } from "../../../shared/release/changes/live.ts";
import type { ObjectPreview } from "../../../shared/release/preview/object_preview.ts";
import type { PlannedPeers } from "./planned_peers.ts";

/** What the change does to the cluster before, or together with, the request that failed. */
export interface Surroundings {
  peers: PlannedPeers;
  /** Lists the objects that any Release on the cluster adds, edits or removes. */
  listEdits(): readonly Unstructured[];
  /** The objects that this Release deletes. */
  deleted: readonly EntryKey[];
}

/** The messages of kube-apiserver, and the kinds that can make it accept such a request. */
const REMEDIES: readonly [message: KubeMessage, kind: RegExp][] = [
  ["NeedsRole", /^(Cluster)?Role(Binding)?$/],
  ["FromAdmission", /AdmissionPolicy|WebhookConfiguration$|^(Cluster)?Policy|^Namespace$/],
  ["NamesQuota", /^(ResourceQuota|LimitRange)$/],
  ["LimitRangeViolated", /^LimitRange$/],
  ["PodSecurityViolated", /^Namespace$/],
  ["NamesServiceAccount", /^ServiceAccount$/],
  ["NamesClass", /^(Priority|Runtime|Storage)Class$/],
  ["NamesGrant", /^Grant$/],
];

/** Whether the cluster could not answer, so that a later attempt may have another result. */
export function isOutage({ cause }: ObjectPreview): boolean {
  if (!(cause instanceof StatusError)) return cause === undefined;
  // Server-Side Apply reports a field of the wrong type as an internal error.
  return isTransient(cause) && !typingErrors(cause.cause instanceof StatusError ? cause.cause : cause);
}

/** Returns why any dry run of the object uses another schema than the rollout, if it does. */
function explainNewSchema(
  { group, kind }: EntryKey,
  { listEdits }: Pick<Surroundings, "listEdits">,
): string | undefined {
  const crd = group.includes(".") && findCustomKinds(listEdits()).get(`${group}/${kind}`);
  return crd ? `no dry run is possible before the change has applied CustomResourceDefinition ${crd.name}` : undefined;
}

/** Returns why the object cannot have a dry run, if that is the cause of the failure. */
export function explainMissingDryRun({ key, cause }: ObjectPreview, around: Surroundings): string | undefined {
  if (cause instanceof StatusError && cause.code === 404 && cause.status.details?.kind === "namespaces") {
    const isCreated = around.peers.createsNamespace(key.namespace) ||
      around.listEdits().some(({ kind, metadata }) => kind === "Namespace" && metadata.name === key.namespace);
    if (isCreated) return `no dry run is possible before the change has created namespace ${key.namespace}`;
  }
  if (cause instanceof StatusError && isKubeMessage(cause.message, "DryRunUnsupported")) {
    return "an admission webhook does not support dry runs";
  }
  return cause === "Conflict" ? undefined : explainNewSchema(key, around);
}

/** Returns how another part of the change may resolve the rejection, if one may. */
export function findRemedy(
  { key, cause, owner }: ObjectPreview,
  { peers, listEdits, deleted }: Surroundings,
): string | undefined {
  if (cause === "Conflict") {
    return owner && peers.mayRelease(owner, key) ? `the change also affects Release ${owner}` : undefined;
  }
  const isMissing = cause === "Unserved" || (cause instanceof StatusError && cause.code === 404);
  const [unknown] = isMissing ? peers.listUnknown() : [];
  if (unknown) return `the objects of Release ${unknown} are unknown`;
  if (!(cause instanceof StatusError)) return undefined;
  const { message } = cause;
  if (isKubeMessage(message, "PossibleConflict") && deleted.some(({ kind }) => kind === key.kind)) {
    return `the change also deletes a ${key.kind}`;
  }
  const kinds = REMEDIES.find(([type]) => isKubeMessage(message, type))?.[1];
  const isSelf = ({ kind, metadata }: Unstructured) => kind === key.kind && metadata.name === key.name;
  const isNear = ({ kind, metadata }: Unstructured) =>
    (kind === "Namespace" ? metadata.name : metadata.namespace ?? key.namespace) === key.namespace;
  const remedy = listEdits().find((object) => kinds?.test(object.kind) && isNear(object) && !isSelf(object));
  return remedy && `the change also affects ${remedy.kind} ${remedy.metadata.name}`;
}
