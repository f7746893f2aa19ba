/** Applies and deletes the Releases and GitRepositories of a set. No other module writes them for the set. @module */
import {
  API_VERSION,
  FETCH_REQUESTED_AT,
  formatSetRenders,
  GIT_REPOSITORIES,
  type GitRepository,
  type Release,
  RELEASE_SET,
  RELEASES,
  type ReleaseSet,
  ROLLBACK_FETCH,
  SET_ITEM,
  SET_NEXT,
  SET_RENDERS,
  SET_REVISION,
  SET_ROLLBACK,
  SET_ROLLOUT,
  SET_UPDATED_AT,
} from "../../shared/api/mod.ts";
import {
  hasReason,
  ignoreNotFound,
  ignoreReasons,
  type KubeClient,
  type KubeObject,
  type Resource,
} from "../../shared/kube/client/mod.ts";
import type { ReleaseContent } from "../../shared/api/releaseset/mod.ts";
import { CHANGE_REASON, CHANGED_BY, CHANGES } from "../../shared/api/history/mod.ts";
import { formatStepRevision, type StepRevision } from "../../shared/api/state/mod.ts";
import { isObject } from "../../shared/base/json/mod.ts";
import { rfc3339 } from "../../shared/base/runtime/mod.ts";
import { SHARED_LABEL, snapshotLabel } from "../../shared/releaseset/names.ts";

const MANAGER = "convoy-releaseset";
/** A resourceVersion that no object has. An apply with it creates the object, or fails with 409 if it exists. */
const CREATE_ONLY_VERSION = "1";

interface ReleaseWrite {
  set: ReleaseSet;
  name: string;
  item: string | undefined;
  content: ReleaseContent;
  /** The cached Release, or undefined to create one. */
  live: Release | undefined;
  /** The update time to record, in ms since the epoch. */
  now: number;
  update: StepRevision;
  isRollback: boolean;
  /** The Renders to retain, by content. If `content` has one, the Release applies it. */
  renders: ReadonlyMap<string, string>;
  /** The user and the reason for the Release's history. */
  cause: { by: string | undefined; reason: string };
  freezeOverride: { id: string; reason: string } | undefined;
  /** The annotations of a revision that comes from a backup. */
  backupMarks: Record<string, string>;
}

/**
 * Applies the set's fields to a Release. Fields of other managers, such as `spec.pin`, are preserved.
 * @throws StatusError Conflict if the Release was created, changed or deleted since it was cached
 */
export async function writeRelease(client: KubeClient, input: ReleaseWrite, signal: AbortSignal): Promise<Release> {
  const { set, name, item, content, live, now, update, cause, freezeOverride } = input;
  const spec = { ...content.spec, ...(freezeOverride && { freezeOverride }) };
  const { [SET_ITEM]: _, ...own } = content.labels;
  const labels = { ...own, ...(item !== undefined && { [SET_ITEM]: item }) };
  // The API server believes this controller, so the author of a template must not be able to name a user.
  const { [CHANGED_BY]: _by, [CHANGES]: _changes, [SET_NEXT]: _next, [SET_RENDERS]: _renders, ...templated } =
    content.annotations;
  const annotations = {
    ...templated,
    ...input.backupMarks,
    ...(cause.by !== undefined && { [CHANGED_BY]: cause.by }),
    [CHANGE_REASON]: cause.reason,
    [SET_REVISION]: content.digest,
    ...input.isRollback && { [SET_ROLLBACK]: content.digest },
    ...input.renders.size > 0 && { [SET_RENDERS]: formatSetRenders(input.renders) },
    [SET_ROLLOUT]: formatStepRevision(update),
    [SET_UPDATED_AT]: rfc3339(now),
    // An apply cannot remove the annotation that a patch has set, until it has taken it over.
    ...(live?.metadata.annotations?.[SET_NEXT] && { [SET_NEXT]: "" }),
  };
  return await applySetObject<Release>(client, RELEASES, { set, name, labels, annotations, spec, live }, signal);
}

/**
 * Sets a Release's update time, and optionally its digest, without changing its spec. Returns false if the Release was
 * changed or deleted since it was cached.
 */
export function recordUpdate(
  client: KubeClient,
  release: Release,
  now: number,
  signal: AbortSignal,
  digest?: string,
): Promise<boolean> {
  const annotations = { [SET_UPDATED_AT]: rfc3339(now), ...(digest && { [SET_REVISION]: digest }) };
  return annotateRelease(client, release, annotations, signal);
}

/** Sets or removes annotations. Returns false if the Release was changed or deleted since it was cached. */
export async function annotateRelease(
  client: KubeClient,
  { metadata: { name, namespace = "", resourceVersion } }: Release,
  annotations: Record<string, string | null>,
  signal: AbortSignal,
): Promise<boolean> {
  const body = { metadata: { resourceVersion, annotations } };
  try {
    await client.patch(RELEASES, { name, namespace }, { type: "merge", body }, { fieldManager: MANAGER, signal });
    return true;
  } catch (error) {
    if (!hasReason(error, "NotFound", "Conflict")) throw error;
    return false;
  }
}

/**
 * Annotates a GitRepository so that it is fetched with priority, because a ReleaseSet needs its files to continue a
 * rollback. Does nothing if the GitRepository was deleted.
 */
export async function requestRollbackFetch(
  client: KubeClient,
  { metadata }: GitRepository,
  signal: AbortSignal,
): Promise<void> {
  const body = { metadata: { annotations: { [FETCH_REQUESTED_AT]: ROLLBACK_FETCH } } };
  await ignoreNotFound(client.patch(GIT_REPOSITORIES, metadata, { type: "merge", body }, { signal }));
}

/** Deletes a Release or GitRepository. Does nothing if it was changed or deleted since it was cached. */
export async function deleteIfUnchanged(
  client: KubeClient,
  resource: Resource,
  { metadata }: KubeObject,
  signal: AbortSignal,
): Promise<void> {
  const { name, namespace = "", uid, resourceVersion } = metadata;
  const preconditions = { ...(uid ? { uid } : {}), ...(resourceVersion ? { resourceVersion } : {}) };
  await ignoreReasons(client.delete(resource, { name, namespace }, { preconditions, signal }), "NotFound", "Conflict");
}

interface SetObject {
  set: ReleaseSet;
  name: string;
  /** @default the set's namespace */
  namespace?: string;
  labels?: Record<string, string>;
  /** Whether the object belongs to all sets of the namespace. */
  isShared?: boolean;
  annotations: Record<string, string>;
  spec: unknown;
  live: KubeObject | undefined;
}

/** Creates or updates an object with the set's label. @throws StatusError Conflict if `live` is stale */
export async function applySetObject<T extends KubeObject>(
  client: KubeClient,
  resource: Resource,
  { set, name, namespace = set.metadata.namespace ?? "", labels, isShared, annotations, spec, live }: SetObject,
  signal: AbortSignal,
): Promise<T> {
  const { uid, resourceVersion = CREATE_ONLY_VERSION } = live?.metadata ?? {};
  const metadata = {
    name,
    namespace,
    // The precondition protects a concurrent edit, such as a user removing the Release from the set.
    resourceVersion,
    ...(uid === undefined ? {} : { uid }),
    labels: { ...labels, [RELEASE_SET]: isShared ? SHARED_LABEL : snapshotLabel(set, namespace) },
    annotations,
  };
  const body = { apiVersion: API_VERSION, kind: resource.kind, metadata, spec };
  return await client.apply<T>(resource, body, { fieldManager: MANAGER, force: true, signal });
}

/**
 * Adds pins to a Release by applying the fields that the set already owns, with the values of `content`.
 * With a patch, another field manager would own the pins, and the set's next apply could not remove them.
 * Does nothing if the cached Release is stale.
 */
export async function amendRelease(
  client: KubeClient,
  set: ReleaseSet,
  cached: Release,
  content: ReleaseContent,
  signal: AbortSignal,
): Promise<void> {
  const { namespace = "", name, generation, uid } = cached.metadata;
  try {
    // The cache has no managedFields.
    const live = await client.get<Release>(RELEASES, { namespace, name }, { signal });
    const entry = live.metadata.managedFields?.find((e) => e.manager === MANAGER && e.operation === "Apply");
    if (!entry || live.metadata.generation !== generation || live.metadata.uid !== uid) return;
    const { metadata, spec } = selectFields({ ...live, spec: content.spec }, entry.fieldsV1) as Release;
    const { source, pinnedInputs } = content.spec;
    await applySetObject(client, RELEASES, {
      set,
      name,
      labels: metadata?.labels ?? {},
      annotations: { ...metadata?.annotations, [SET_REVISION]: content.digest },
      spec: { ...spec, source, ...(pinnedInputs && { pinnedInputs }) },
      live,
    }, signal);
  } catch (error) {
    if (!hasReason(error, "NotFound", "Conflict")) throw error;
  }
}

/** Returns the part of a value that a FieldsV1 tree lists. Lists are selected as a whole. */
function selectFields(value: unknown, fields: unknown): unknown {
  if (!isObject(value) || !isObject(fields) || Object.keys(fields).length === 0) return value;
  const owned = Object.entries(value).filter(([key]) => Object.hasOwn(fields, `f:${key}`));
  return Object.fromEntries(owned.map(([key, inner]) => [key, selectFields(inner, fields[`f:${key}`])]));
}
