/** Reads the last deployment from the status of an Argo CD Application. @module */
import { getField, getItems, getObject, getString } from "../../base/json_fields/mod.ts";
import { resolveObjectNamespace } from "../../cluster/apply/mod.ts";
import { unconfined } from "../../cluster/target/mod.ts";
import type { Unstructured } from "../../kube/client/mod.ts";
import type { RenderHook } from "../diff/mod.ts";
import { isCreatedFrom } from "./hook_content.ts";
import type { LastDeployment, TakeoverContext } from "./last_deployment.ts";
import { findHook, getGeneratedPrefix, hasSucceeded } from "./live_hooks.ts";

/**
 * Returns the name of the Application that tracks the object. For an Application outside Argo CD's own namespace, the
 * name starts with the Application's namespace and an underscore, as in `team_web`.
 */
export function findInstanceName({ metadata }: Unstructured): string | undefined {
  const { annotations = {}, labels = {}, managedFields = [] } = metadata;
  const isApplied = managedFields.some(({ manager }) => manager?.startsWith("argocd-"));
  return annotations["argocd.argoproj.io/tracking-id"]?.split(":")[0] ?? labels["argocd.argoproj.io/instance"] ??
    (isApplied ? labels["app.kubernetes.io/instance"] : undefined);
}

/**
 * Returns the Application on the target cluster that `instance` names, if there is exactly one. `instance` is a result
 * of {@link findInstanceName}.
 *
 * The search ignores the Release's access restrictions. That is safe, because the Release's author never sees the
 * Application, and learns only whether hooks run.
 */
export async function findApplication(
  { target, signal }: TakeoverContext,
  instance: string,
): Promise<Unstructured | undefined> {
  const resource = await target.resourceFor({ group: "argoproj.io", kind: "Application" });
  const [name, namespace] = instance.split("_").reverse();
  const query = { fieldSelector: `metadata.name=${name}`, ...namespace && { namespace }, signal };
  const { items = [] } = resource ? await unconfined(target).client.list<Unstructured>(resource, query) : {};
  return items.length === 1 ? items[0] : undefined;
}

/**
 * Reads an Application's last deployment from its status. A hook counts as already run unless the status or the hook's
 * live object shows otherwise. Argo CD would not run such a hook either, until a commit changes an object.
 *
 * @returns the deployment, or a message that says why the Release must run all hooks
 */
export function readArgoDeployment(ctx: TakeoverContext, application: Unstructured): LastDeployment | string {
  const title = `Application ${application.metadata.name}`;
  const state = getObject(application, "status", "operationState");
  const time = Date.parse(getString(state, "finishedAt"));
  // Argo CD adds an entry for each full sync that succeeds.
  const history = getItems(application, "status", "history");
  if (application.operation && isFullSync(application.operation)) return `a sync of ${title} has not ended`;
  if (!state.phase || !isFullSync(state.operation)) {
    // Require evidence that a full sync has succeeded. A history entry is such evidence, but the history can be turned
    // off. So also accept an automated partial sync (a self-heal), which Argo CD starts only after a successful sync.
    if (history.length === 0 && !getField(state, "operation", "initiatedBy", "automated")) {
      return `${title} has never been synced in full`;
    }
    return {
      time,
      async covers(hook) {
        const found = await findHook(ctx, hook);
        return found ? await hasSucceeded(ctx, found, hook) : hook.phase !== "Test";
      },
    };
  }
  const results = getItems(state, "syncResult", "resources");
  // A finished sync can still have the phase `Running`, because the sync of a parent Application can overwrite the
  // status with an old copy. The phase then hides a failure, so check each hook's own result.
  const isStale = state.phase === "Running" && state.finishedAt !== undefined;
  const hasFailed = [state.phase, ...isStale ? results.map(({ hookPhase }) => hookPhase) : []]
    .some((phase) => phase === "Failed" || phase === "Error");
  if (hasFailed) return `the last sync of ${title} has failed`;
  if (!isStale && state.phase !== "Succeeded") return `a sync of ${title} has not ended`;
  const startedAt = Date.parse(getString(state, "startedAt"));
  const isInHistory = history.some(({ deployStartedAt }) => Date.parse(`${deployStartedAt}`) === startedAt);
  return {
    time,
    async covers(hook) {
      const { object, deleteAfter } = hook;
      const runs = results.filter((result) => isRunOf(ctx, result, hook));
      const run = runs.find(({ hookPhase }) => hookPhase === "Succeeded") ?? runs[0];
      const found = await findHook(ctx, hook, run && `${run.name}`);
      if (run?.hookPhase === "Succeeded") return !found || await isCreatedFrom(ctx, found, object);
      if (!isStale) return false;
      if (found) {
        const isOfSync = run !== undefined || Date.parse(found.live.metadata.creationTimestamp ?? "") >= startedAt;
        return isOfSync && await hasSucceeded(ctx, found, hook);
      }
      const isDeletedBySuccess = run !== undefined && String(deleteAfter) === "Succeeded" &&
        getField(object, "spec", "ttlSecondsAfterFinished") === undefined;
      return isInHistory || isDeletedBySuccess;
    },
  };
}

/**
 * Whether the operation is a full sync. A dry run or a sync of selected objects, such as a self-heal, runs no hooks,
 * but still replaces the record of the last sync.
 */
function isFullSync(operation: unknown): boolean {
  return !getField(operation, "sync", "dryRun") && getItems(operation, "sync", "resources").length === 0;
}

function isRunOf({ release }: TakeoverContext, result: Record<string, unknown>, hook: RenderHook): boolean {
  const namespace = resolveObjectNamespace(hook.object, release, { namespaced: true });
  const name = `${result.name}`;
  const prefix = getGeneratedPrefix(hook);
  // Argo CD appends the revision, the phase and the time to a `generateName`.
  const isGenerated = prefix !== undefined && name.startsWith(prefix) && /sync-\d+$/.test(name);
  return Boolean(result.hookType) && result.kind === hook.kind && (result.namespace || namespace) === namespace &&
    (name === hook.object.metadata.name || isGenerated);
}
