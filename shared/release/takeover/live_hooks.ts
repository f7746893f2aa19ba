/**
 * Infers the last deployment from the hook objects on the cluster, for cases in which no tool has recorded the hooks'
 * results.
 * @module
 */
import { OWNER_LABEL } from "../../api/mod.ts";
import { getField, getItems, getString } from "../../base/json_fields/mod.ts";
import { resolveObjectNamespace } from "../../cluster/apply/mod.ts";
import { assess } from "../../cluster/health/mod.ts";
import type { Unstructured } from "../../kube/client/mod.ts";
import { RUN_ANNOTATION, wasCreatedAsHook } from "../../render/pipeline/mod.ts";
import { findLive, type LiveObject } from "../changes/live.ts";
import type { RenderHook } from "../diff/mod.ts";
import { isCreatedFrom } from "./hook_content.ts";
import type { LastDeployment, TakeoverContext } from "./last_deployment.ts";

/**
 * Reads the last deployment of a Flux Kustomization, or returns undefined if it is not ready. A Kustomization applies
 * hooks as ordinary objects, so each hook's result is read from its live object.
 */
export function readKustomizationDeployment(
  ctx: TakeoverContext,
  kustomization: Unstructured,
): LastDeployment | undefined {
  const ready = getItems(kustomization, "status", "conditions").find(({ type }) => type === "Ready");
  if (ready?.status !== "True") return undefined;
  const time = Date.parse(getString(ready, "lastTransitionTime"));
  return {
    time,
    async covers(hook) {
      const found = await findHook(ctx, hook);
      return found !== undefined && await hasSucceeded(ctx, found, hook);
    },
  };
}

/**
 * Infers Argo CD's last deployment from the live objects. This is for an Application that cannot be read, such as one
 * on another cluster.
 * @param live an object of the application
 */
export function inferArgoDeployment(ctx: TakeoverContext, live: Unstructured): LastDeployment {
  const writes = live.metadata.managedFields?.filter(({ manager }) => manager?.startsWith("argocd-")) ?? [];
  const time = writes.length > 0 ? Math.max(...writes.map((entry) => Date.parse(entry.time ?? ""))) : NaN;
  return {
    time,
    async covers(hook) {
      const found = await findHook(ctx, hook);
      if (!found) return hook.phase !== "Test" && leavesNoObject(hook);
      // A PostSync hook counts only if its object is no older than Argo CD's last write to `live`. If the last sync
      // failed before PostSync, the object on the cluster is from an earlier sync.
      return await hasSucceeded(ctx, found, hook) &&
        (hook.phase !== "PostApply" || Date.parse(found.live.metadata.creationTimestamp ?? "") >= time);
    },
  };
}

/** Whether the hook's object may be missing after a successful run, because it is deleted or has a generated name. */
function leavesNoObject(hook: RenderHook): boolean {
  return hook.deleteAfter.includes("Succeeded") || getGeneratedPrefix(hook) !== undefined ||
    getField(hook.object, "spec", "ttlSecondsAfterFinished") !== undefined;
}

/**
 * Returns the prefix of a generated hook name. Convoy appends 8 hex digits to a `generateName`, so `migrate-1a2b3c4d`
 * gives `migrate-`. Returns undefined if the name does not end in such digits.
 */
export function getGeneratedPrefix({ object }: RenderHook): string | undefined {
  return /^(.+)[0-9a-f]{8}$/.exec(object.metadata.name)?.[1];
}

/**
 * Infers the last deployment for an application whose earlier Release no longer exists in Convoy. That Release's status
 * is gone, so only its hook objects on the cluster can show that a hook has failed or changed. Returns undefined if any
 * hook of its last rollout is unfinished or has failed.
 * @param live an object of the application
 */
export async function inferLostDeployment(
  ctx: TakeoverContext,
  live: Unstructured,
  hooks: readonly RenderHook[],
): Promise<LastDeployment | undefined> {
  const { target, release, signal } = ctx;
  const labelSelector = `${OWNER_LABEL}=${live.metadata.labels?.[OWNER_LABEL] ?? ""}`;
  const runs: Unstructured[] = [];
  // List the hook objects by owner label, because a hook can have a different name in each run.
  for (const { group, kind, version, object } of hooks.filter(({ runsToCompletion }) => runsToCompletion)) {
    const resource = await target.resourceFor({ group, kind, version });
    if (!resource) return undefined;
    const namespace = resolveObjectNamespace(object, release, resource);
    const { items } = await target.client.list<Unstructured>(resource, { namespace, labelSelector, signal });
    const own = items.filter((item) => wasCreatedAsHook(item) && !wasCreatedAsHook(item, "Test"));
    runs.push(...own.map((item) => ({ ...item, apiVersion: object.apiVersion, kind })));
  }
  const getStart = ({ metadata }: Unstructured): number => Date.parse(metadata.annotations![RUN_ANNOTATION]!);
  const time = Math.max(...runs.map(getStart));
  if (runs.some((run) => getStart(run) === time && (!hasCompleted(run) || wasCreatedAsHook(run, "OnFailure")))) {
    return undefined;
  }
  return {
    time,
    async covers(hook) {
      const found = await findHook(ctx, hook);
      return !found || await hasSucceeded(ctx, found, { ...hook, object: withLiveTtl(hook.object, found.live) });
    },
  };
}

/**
 * Returns the manifest without `ttlSecondsAfterFinished` if the live object has none, because Convoy omits that field
 * when it creates a hook's Job.
 */
function withLiveTtl(manifest: Unstructured, live: Unstructured): Unstructured {
  if (getField(live, "spec", "ttlSecondsAfterFinished") !== undefined || !manifest.spec) return manifest;
  const { ttlSecondsAfterFinished: _, ...spec } = Object(manifest.spec);
  return { ...manifest, spec };
}

export function findHook(
  ctx: TakeoverContext,
  { group, kind, version, object }: RenderHook,
  name = object.metadata.name,
): Promise<LiveObject | undefined> {
  const namespace = resolveObjectNamespace(object, ctx.release, { namespaced: true });
  return findLive(ctx, { group, kind, namespace, name }, version);
}

/** Whether the live object has the content of the hook, and has succeeded. */
export async function hasSucceeded(ctx: TakeoverContext, found: LiveObject, hook: RenderHook): Promise<boolean> {
  return (!hook.runsToCompletion || hasCompleted(found.live)) && await isCreatedFrom(ctx, found, hook.object);
}

function hasCompleted(live: Unstructured): boolean {
  if (live.kind === "Pod") return getString(live, "status", "phase") === "Succeeded";
  if (live.apiVersion === "batch/v1") return getString(live, "status", "completionTime") !== "";
  const now = Date.parse(live.metadata.creationTimestamp ?? "");
  return live.status !== undefined && assess(live, { now }).state === "Healthy";
}
