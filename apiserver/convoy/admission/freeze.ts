/** Attributes freezes and their overrides, and rejects the requests that a freeze would hold back. @module */
import {
  activeRender,
  type Cluster,
  FETCH_REQUESTED_AT,
  getClusterAccess,
  getClusterRef,
  type Grant,
  GROUP,
  isHubOnly,
  PRUNE_CONFIRMED,
  type Release,
  SYNC_APPROVES,
  SYNC_REQUESTED_AT,
} from "../../../shared/api/mod.ts";
import {
  describeFreeze,
  type Freeze,
  isRolledBack,
  OVERRIDE_FREEZE,
  readFreeze,
} from "../../../shared/api/state/mod.ts";
import { equalJson, isObject, type JsonObject, type JsonValue, parseJson } from "../../../shared/base/json/mod.ts";
import { getObject, getString, objectItems } from "../../../shared/base/json_fields/mod.ts";
import { type Clock, rfc3339 } from "../../../shared/base/runtime/mod.ts";
import { failure } from "../../../shared/kube/client/mod.ts";
import type { AdmissionRequest } from "../../generic/mod.ts";
import type { Storage } from "../../storage/mod.ts";
import type { Permission } from "./permissions.ts";
import type { RecordEvent } from "./request_events.ts";

/** The fields of an override that a client sets. */
const OVERRIDE_FIELDS = ["id", "reason", "revision"];

export interface FreezeDeps {
  storage: Storage;
  clock: Clock;
  recordEvent?: RecordEvent;
}

/** Completes the object, which is not validated yet, and returns the permissions that it needs. @throws StatusError 409 */
export async function admitFreeze(
  deps: FreezeDeps,
  object: JsonObject,
  old: JsonObject | undefined,
  request: AdmissionRequest,
): Promise<Permission[]> {
  if (request.kind === "Cluster") attributeFreeze(object, old, request, deps.clock.now());
  if (request.kind === "ReleaseSet") return listPinPermissions(object, old, request);
  return request.kind === "Release" ? await admitRelease(deps, object, old, request) : [];
}

function attributeFreeze(
  cluster: JsonObject,
  old: JsonObject | undefined,
  request: AdmissionRequest,
  now: number,
): void {
  const { freeze } = getObject(cluster, "spec");
  if (!isObject(freeze)) return;
  const { freeze: stored } = getObject(old ?? {}, "spec");
  if (isObject(stored) && hasSame(freeze, stored, ["reason", "expiresAt"])) return setSpec(cluster, "freeze", stored);
  // A freeze that is extended keeps its start, so that its overrides stay valid.
  const at = readFreeze(old as unknown as Cluster | undefined, now)?.at ?? rfc3339(now);
  setSpec(cluster, "freeze", { ...freeze, by: request.user.name, at });
  if (Date.parse(getString(freeze, "expiresAt")) <= now) {
    request.warnOnSuccess?.("spec.freeze.expiresAt is in the past, so the Cluster is not frozen");
  }
}

/** The ReleaseSet controller writes the overrides of a pin with its own identity. */
function listPinPermissions(set: JsonObject, old: JsonObject | undefined, request: AdmissionRequest): Permission[] {
  const spec = getObject(set, "spec");
  const before = getObject(old ?? {}, "spec");
  // Another selector would extend a stored pin to further Clusters.
  const stored = equalJson(spec["clusters"], before["clusters"]) ? objectItems(before["pins"]) : [];
  const isNew = (pin: JsonObject): boolean => pin["overrideFreeze"] === true && !stored.some((p) => equalJson(p, pin));
  if (!objectItems(spec["pins"]).some(isNew)) return [];
  return [describePermission(getObject(spec, "clusters"), request, "overrideFreeze in spec.pins")];
}

async function admitRelease(
  { storage, clock, recordEvent }: FreezeDeps,
  release: JsonObject,
  old: JsonObject | undefined,
  request: AdmissionRequest,
): Promise<Permission[]> {
  const before = old as unknown as Release | undefined;
  const spec = getObject(release, "spec");
  const { freezeOverride: override } = spec;
  const { freezeOverride: stored } = getObject(old ?? {}, "spec");
  const isSame = isObject(override) && isObject(stored) && hasSame({ ...stored, ...override }, stored, OVERRIDE_FIELDS);
  if (isSame) setSpec(release, "freezeOverride", stored);
  const isNew = isObject(override) && !isSame;
  const isRequest = old !== undefined && (request.action !== undefined || changesObjects(release, old));
  const freeze = isRequest || (isNew && old) ? await findFreeze(storage, before!, clock.now()) : undefined;
  if (!isNew) {
    if (freeze) holdRequest(release, old!, request, freeze);
    return [];
  }
  // One command may select Releases of frozen and other Clusters.
  if (request.action && !freeze) {
    setSpec(release, "freezeOverride", stored);
    return [];
  }
  const revision = override["revision"] ?? (old && selectCoveredRender(release, old));
  const generation = (before?.metadata.generation ?? 0) + 1;
  const { name: by } = request.user;
  const cluster = getObject(spec, "cluster");
  // An override that is older than the freeze does not count, and the clock may have been set back since.
  const at = rfc3339(Math.max(clock.now(), Date.parse(freeze?.at ?? "") || 0));
  setSpec(release, "freezeOverride", { ...override, ...revision && { revision }, generation, by, at });
  const message = `${by} overrode the freeze of Cluster ${cluster["name"]}: ${override["reason"]}`;
  request.onStored?.((written) => recordEvent?.(written as unknown as Release, "FreezeOverridden", message));
  return [describePermission(cluster, request, "spec.freezeOverride")];
}

/** It is checked in the Cluster's namespace, where a tenant has no permissions by default. */
function describePermission(clusterRef: JsonObject, request: AdmissionRequest, field: string): Permission {
  return {
    verb: "use",
    resource: "clusters",
    subresource: "freeze-override",
    namespace: getString(clusterRef, "namespace") || (request.namespace ?? ""),
    name: getString(clusterRef, "name"),
    why: `${field} overrides the freeze of a Cluster`,
  };
}

/** Returns nothing for a Release that may not use its Cluster, or that does not change it. */
async function findFreeze(storage: Storage, release: Release, now: number): Promise<Freeze | undefined> {
  if (isHubOnly(release) || release.spec.observeOnly) return undefined;
  const { namespace, name } = getClusterRef(release);
  const stored = await storage.get(`/${GROUP}/clusters/${namespace}/${name}`);
  const cluster = stored && parseJson(stored.value) as unknown as Cluster;
  const freeze = readFreeze(cluster, now);
  if (!freeze) return undefined;
  const { items } = await storage.list(`/${GROUP}/grants/${namespace}/`);
  const grants = items.map(({ value }) => parseJson(value) as unknown as Grant);
  return getClusterAccess(() => grants, release, cluster).denied ? undefined : freeze;
}

/** Whether the write changes the objects of every Render. If it were stored, the next override would deploy it too. */
function changesObjects(release: JsonObject, old: JsonObject): boolean {
  const spec = getObject(release, "spec");
  const before = getObject(old, "spec");
  return !equalJson(objectItems(spec["mutations"]), objectItems(before["mutations"])) ||
    (spec["desiredState"] ?? "Running") !== (before["desiredState"] ?? "Running") ||
    (spec["lifecycle"] !== undefined && !equalJson(spec["lifecycle"], before["lifecycle"]));
}

/** Accepts only a request that deploys nothing, such as a pin to the active Render. @throws StatusError 409 */
function holdRequest(release: JsonObject, old: JsonObject, request: AdmissionRequest, freeze: Freeze): void {
  const { metadata: { name, annotations = {} }, spec, status } = old as unknown as Release;
  const { metadata: requested, spec: { pin } } = release as unknown as Release;
  const selected = pin
    ? status?.renders?.findLast((row) => row.renderRef === pin.renderRef || row.revision === pin.revision)
    : (spec.pin || isRolledBack(old as unknown as Release)) &&
      !isRolledBack({ ...old, metadata: requested } as Release) && status?.next;
  const movesPin = request.action === "pin" && selected && selected.renderRef !== activeRender(status)?.renderRef;
  if (request.action === "sync" || movesPin || changesObjects(release, old)) {
    const how = request.action ? `pass --override-freeze REASON (?${OVERRIDE_FREEZE}=)` : "set spec.freezeOverride";
    const cause = describeFreeze(spec.cluster.name, freeze);
    const message = `Cannot change Release "${name}": ${cause}. For a hotfix, ${how}`;
    if (request.dryRun) return request.warnOnSuccess?.(message);
    throw failure(409, "Conflict", message, { name });
  }
  // The request's sync would stay pending until the freeze ends.
  const metadata = getObject(release, "metadata");
  const restored = { ...getObject(metadata, "annotations") };
  for (const key of [SYNC_REQUESTED_AT, SYNC_APPROVES, FETCH_REQUESTED_AT]) {
    if (annotations[key] === undefined) delete restored[key];
    else restored[key] = annotations[key];
  }
  release["metadata"] = { ...metadata, annotations: restored };
}

/** Returns the Render that a request refers to, so that its override does not also deploy a waiting commit. */
function selectCoveredRender(release: JsonObject, old: JsonObject): string | undefined {
  const { status } = old as unknown as Release;
  const { pin } = getObject(release, "spec");
  const active = activeRender(status)?.renderRef;
  if (!equalJson(pin, getObject(old, "spec")["pin"])) return pin ? undefined : status?.next?.renderRef ?? active;
  const readConfirmation = (object: JsonObject): JsonValue | undefined =>
    getObject(object, "metadata", "annotations")[PRUNE_CONFIRMED];
  return changesObjects(release, old) || readConfirmation(release) !== readConfirmation(old) ? active : undefined;
}

function hasSame(a: JsonObject, b: JsonObject, fields: readonly string[]): boolean {
  return fields.every((field) => a[field] === b[field]);
}

/** Parts of the object may be shared with a cache, so the spec is copied instead of changed. */
function setSpec(object: JsonObject, field: string, value: JsonValue | undefined): void {
  const { [field]: _, ...rest } = getObject(object, "spec");
  object["spec"] = value === undefined ? rest : { ...rest, [field]: value };
}
