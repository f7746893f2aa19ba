/** Reads the last deployment from the hook objects on the cluster, where no record of a tool lists their results. @module */
import { getItems, getString } from "../../base/json_fields/mod.ts";
import { resolveObjectNamespace } from "../../cluster/apply/mod.ts";
import { assess } from "../../cluster/health/mod.ts";
import type { Unstructured } from "../../kube/client/mod.ts";
import { findLive } from "../changes/live.ts";
import type { RenderHook } from "../diff/mod.ts";
import { isCreatedFrom } from "./hook_content.ts";
import type { LastDeployment, TakeoverContext } from "./last_deployment.ts";

/** A Kustomization has no hooks. It applies their objects like any other, so those show their own results. */
export function readKustomizationDeployment(
  ctx: TakeoverContext,
  kustomization: Unstructured,
): LastDeployment | undefined {
  const ready = getItems(kustomization, "status", "conditions").find(({ type }) => type === "Ready");
  if (ready?.status !== "True") return undefined;
  const time = Date.parse(getString(ready, "lastTransitionTime"));
  return { time, covers: async (hook) => await findSucceeded(ctx, hook) !== undefined };
}

/**
 * Covers an Argo CD that runs on another cluster.
 * @param live an object of the application
 */
export function inferArgoDeployment(ctx: TakeoverContext, live: Unstructured): LastDeployment {
  const writes = live.metadata.managedFields?.filter(({ manager }) => manager?.startsWith("argocd-")) ?? [];
  const time = writes.length > 0 ? Math.max(...writes.map((entry) => Date.parse(entry.time ?? ""))) : NaN;
  return {
    time,
    async covers(hook) {
      const found = await findSucceeded(ctx, hook);
      // A PostSync hook from an earlier sync stays on the cluster if the last one has failed before it.
      return found !== undefined &&
        (hook.phase !== "PostApply" || Date.parse(found.metadata.creationTimestamp ?? "") >= time);
    },
  };
}

/** Returns the hook's object if it has the same content and has succeeded. */
async function findSucceeded(
  ctx: TakeoverContext,
  { group, kind, version, object, runsToCompletion }: RenderHook,
): Promise<Unstructured | undefined> {
  const namespace = resolveObjectNamespace(object, ctx.release, { namespaced: true });
  const found = await findLive(ctx, { group, kind, namespace, name: object.metadata.name }, version);
  if (!found || (runsToCompletion && !hasCompleted(found.live))) return undefined;
  return await isCreatedFrom(ctx, found, object) ? found.live : undefined;
}

function hasCompleted(live: Unstructured): boolean {
  if (live.kind === "Pod") return getString(live, "status", "phase") === "Succeeded";
  if (live.apiVersion === "batch/v1") return getString(live, "status", "completionTime") !== "";
  const now = Date.parse(live.metadata.creationTimestamp ?? "");
  return live.status !== undefined && assess(live, { now }).state === "Healthy";
}
