/** Records who has changed a Release or ReleaseSet, or paused or synced any object, in an annotation that only the API server writes. @module */
import {
  type Cause,
  type Change,
  CHANGE_REASON,
  CHANGED_BY,
  CHANGES,
  readChanges,
} from "../../../shared/api/history/mod.ts";
import {
  findNewApproval,
  FIX_CONFIRMED,
  PRUNE_CONFIRMED,
  type Release,
  RELEASE_SET,
  SYNC_REQUESTED_AT,
} from "../../../shared/api/mod.ts";
import { equalJson, type JsonObject, type JsonValue } from "../../../shared/base/json/mod.ts";
import { getObject, getString, objectItems } from "../../../shared/base/json_fields/mod.ts";
import { StatusError } from "../../../shared/kube/client/mod.ts";
import type { AdmissionRequest, Authorizer } from "../../generic/mod.ts";
import { describeGateEdits } from "./sets/gate_edits.ts";
import { requirePermissions } from "./permissions.ts";
import { SET_MANAGER } from "./sets/set_member.ts";
import { protectSetNext } from "./sets/set_next.ts";
import { listRemovedPins } from "./sets/set_requests.ts";

/** Beyond this number, only the latest change of each trigger is retained. */
const MAX_CHANGES = 8;
const MAX_TEXT_LENGTH = 1024;
/** The spec fields that are recorded separately. */
const REQUEST_FIELDS = {
  pin: null,
  mutations: null,
  lifecycle: null,
  suspend: null,
  desiredState: null,
  freezeOverride: null,
};
const FREEZE_END: Cause = { trigger: "Unpause", detail: "freeze" };
/** The field manager of `convoy create`, whose reason belongs to one request and not to a manifest. */
const CLI_MANAGER = "convoy-cli";
const SET_INPUTS = ["clusters", "template", "overrides", "variables", "items", "where"];
const STATE_TRIGGERS = { Running: "Resume", Suspended: "Suspend", Retired: "Retire" } as const;
const LIFECYCLE_TRIGGERS = ["Restart", "Suspend", "Resume", "Rollback", "Retire"] as const;

/** Updates the annotation and returns the new changes. The object is not validated yet. */
export async function recordChanges(
  object: JsonObject,
  old: JsonObject | undefined,
  request: AdmissionRequest,
  authorizer: Authorizer | undefined,
  at: string,
): Promise<Change[]> {
  const isMember = request.kind === "Release" &&
    getObject(object, "metadata", "labels")[RELEASE_SET] !== undefined;
  const isSet = isMember && await isSetController(authorizer, object, request);
  if (request.kind === "Release" && !isSet) protectSetNext(object, old);
  const metadata = getObject(object, "metadata");
  const sent = getObject(metadata, "annotations");
  const stored = getObject(old ?? {}, "metadata", "annotations");
  const readSent = (name: string): string | undefined =>
    sent[name] === stored[name] ? undefined : getString(sent, name) || undefined;
  const causes: Cause[] = request.kind === "Release" ? listReleaseCauses(object, old, request, isSet) : [
    ...listPauses(object, old),
    ...request.kind === "ReleaseSet" ? listSetCauses(object, old) : [],
    ...getObject(old ?? {}, "spec")["freeze"] && !getObject(object, "spec")["freeze"] ? [FREEZE_END] : [],
    // Waits and previews also request syncs, so only those with a reason are recorded.
    ...old && readSent(SYNC_REQUESTED_AT) && readSent(CHANGE_REASON) ? [{ trigger: "Sync" } as const] : [],
  ];
  // Mutations have their own reasons, in addition to that of the request.
  const selectReason = (own: string | undefined): string | undefined =>
    request.action === "mutations"
      ? [...new Set([readSent(CHANGE_REASON), own])].filter(Boolean).join("; ") || undefined
      : own || readSent(CHANGE_REASON);
  const before = readChanges({ metadata: { annotations: stored as Record<string, string> } });
  // A dry run is compared with the stored object, so the record would appear as a difference.
  const added = (request.dryRun ? [] : causes).map(({ trigger, reason, detail }, index): Change => ({
    id: (before.at(-1)?.id ?? 0) + index + 1,
    trigger,
    at,
    by: (isSet ? readSent(CHANGED_BY) : request.user.name)?.slice(0, MAX_TEXT_LENGTH),
    reason: selectReason(reason)?.slice(0, MAX_TEXT_LENGTH),
    detail: detail?.slice(0, MAX_TEXT_LENGTH),
  }));

  // Parts of the object may be shared with a cache, so they are copied instead of changed.
  const annotations = { ...sent };
  // A manifest's reason is stored, because its absence would be drift.
  const keepsReason = !isMember && (request.isManifest || !old && request.fieldManager !== CLI_MANAGER) ||
    sent[CHANGE_REASON] === undefined;
  for (const name of [CHANGES, CHANGED_BY, ...keepsReason ? [] : [CHANGE_REASON]]) {
    if (stored[name] === undefined) delete annotations[name];
    else annotations[name] = stored[name];
  }
  if (added.length > 0) annotations[CHANGES] = JSON.stringify(dropOldChanges([...before, ...added]));
  if (!equalJson(annotations, sent)) {
    const { annotations: _, ...rest } = metadata;
    object["metadata"] = Object.keys(annotations).length > 0 ? { ...rest, annotations } : rest;
  }
  return added;
}

function dropOldChanges(changes: Change[]): Change[] {
  return changes.filter((change, index) =>
    index >= changes.length - MAX_CHANGES || change === changes.findLast(({ trigger }) => trigger === change.trigger)
  );
}

/** The controller's user name depends on the installation, so it is recognized by a permission that users do not need. */
async function isSetController(
  authorizer: Authorizer | undefined,
  release: JsonObject,
  request: AdmissionRequest,
): Promise<boolean> {
  if (request.fieldManager !== SET_MANAGER) return false;
  const permission = { verb: "update", resource: "releasesets", subresource: "status", name: "", why: "" };
  try {
    await requirePermissions(authorizer, release, request, [permission]);
    return true;
  } catch (error) {
    if (error instanceof StatusError && error.code === 403) return false;
    throw error;
  }
}

function listPauses(object: JsonObject, old: JsonObject | undefined): Cause[] {
  const isPaused = getObject(object, "spec")["suspend"] === true;
  if (isPaused === (getObject(old ?? {}, "spec")["suspend"] === true)) return [];
  return [{ trigger: isPaused ? "Pause" : "Unpause" }];
}

/** Lists the changes that start a rollout of a ReleaseSet and leave no user in its spec. */
function listSetCauses(object: JsonObject, old: JsonObject | undefined): Cause[] {
  const readInputs = (set: JsonObject): JsonValue[] => {
    const spec = getObject(set, "spec");
    const layout = objectItems(getObject(spec, "strategy")["steps"]).map((
      step,
    ) => [step["clusters"] ?? null, step["upTo"] ?? null]);
    return [layout, ...SET_INPUTS.map((field) => spec[field] ?? null)];
  };
  const causes: Cause[] = [];
  if (!old || !equalJson(readInputs(object), readInputs(old))) {
    causes.push({ trigger: old ? "SpecChange" : "Creation" });
  }
  const detail = describeGateEdits(object, old);
  if (detail) causes.push({ trigger: "SpecChange", detail });
  const unpinned = listRemovedPins(object, old).map(({ step }) => step);
  if (unpinned.length > 0) causes.push({ trigger: "Unpin", detail: unpinned.join() });
  return causes;
}

function listReleaseCauses(
  object: JsonObject,
  old: JsonObject | undefined,
  request: AdmissionRequest,
  isSet: boolean,
): Cause[] {
  const spec = getObject(object, "spec");
  const before = getObject(old ?? {}, "spec");
  const causes: Cause[] = [];
  if (!equalJson({ ...spec, ...REQUEST_FIELDS }, { ...before, ...REQUEST_FIELDS })) {
    causes.push({ trigger: isSet ? "ReleaseSet" : old ? "SpecChange" : "Creation" });
  }
  causes.push(...listPauses(object, old), ...listMutationCauses(spec, before));

  const lifecycle = getObject(spec, "lifecycle");
  const isRequested = !equalJson(lifecycle, getObject(before, "lifecycle"));
  const action = LIFECYCLE_TRIGGERS.find((trigger) => isRequested && trigger === lifecycle["action"]);
  const detail = getString(lifecycle, "workload");
  if (action) causes.push({ trigger: action, reason: getString(lifecycle, "reason"), ...detail && { detail } });
  const state = Object.entries(STATE_TRIGGERS).find(([state]) => state === spec["desiredState"]);
  if (state && state[0] !== (before["desiredState"] ?? "Running") && state[1] !== action) {
    causes.push({ trigger: state[1] });
  }
  if (action !== "Rollback" && !equalJson(spec["pin"], before["pin"])) {
    causes.push({ trigger: spec["pin"] ? "Pin" : "Unpin", reason: getString(spec, "pin", "reason") });
  }

  const isNew = (name: string): boolean => {
    const read = (one: JsonObject): unknown => getObject(one, "metadata", "annotations")[name];
    return read(object) !== undefined && read(object) !== read(old ?? {});
  };
  if (isNew(FIX_CONFIRMED) && !before["pin"]) causes.push({ trigger: "Unpin" });
  if (isNew(PRUNE_CONFIRMED)) causes.push({ trigger: "PruneConfirmation" });
  // The other subresources request a sync only to start their own change.
  else if (isNew(SYNC_REQUESTED_AT) && (request.action ?? "sync") === "sync") {
    const release = object as unknown as Release;
    const isText = Object.values(release.metadata.annotations ?? {}).every((value) => typeof value === "string");
    if (spec["syncPolicy"] !== "Manual" || isText && findNewApproval(release)) causes.push({ trigger: "Sync" });
  }
  return causes;
}

function listMutationCauses(spec: JsonObject, before: JsonObject): Cause[] {
  const current = objectItems(spec["mutations"]);
  const previous = objectItems(before["mutations"]);
  const changed = current.filter((mutation) => !previous.some((other) => equalJson(mutation, other)));
  const removed = previous.filter(({ name }) => !current.some((other) => other["name"] === name));
  const join = (mutations: JsonObject[], field: string): string =>
    [...new Set(mutations.map((mutation) => getString(mutation, field)).filter(Boolean))].join(", ");
  const causes: Cause[] = [];
  if (changed.length > 0) {
    causes.push({ trigger: "Mutation", detail: `mutation ${join(changed, "name")}`, reason: join(changed, "reason") });
  }
  if (removed.length > 0) causes.push({ trigger: "MutationRemoval", detail: `mutation ${join(removed, "name")}` });
  return causes;
}
