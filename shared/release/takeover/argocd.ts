/** Reads the last deployment from the status of an Argo CD Application. @module */
import { matchesRevision, type Release } from "../../api/mod.ts";
import { equalJson, type JsonObject } from "../../base/json/mod.ts";
import { asStrings, getField, getItems, getObject, getString } from "../../base/json_fields/mod.ts";
import { resolveObjectNamespace } from "../../cluster/apply/mod.ts";
import { unconfined } from "../../cluster/target/mod.ts";
import type { Unstructured } from "../../kube/client/mod.ts";
import { findLive } from "../changes/live.ts";
import { isCreatedFrom } from "./hook_content.ts";
import type { LastDeployment, TakeoverContext } from "./last_deployment.ts";

/** Returns the name under which Argo CD tracks the object. Outside its own namespace, that is `NAMESPACE_NAME`. */
export function findInstanceName({ metadata }: Unstructured): string | undefined {
  const { annotations = {}, labels = {}, managedFields = [] } = metadata;
  const isApplied = managedFields.some(({ manager }) => manager?.startsWith("argocd-"));
  return annotations["argocd.argoproj.io/tracking-id"]?.split(":")[0] ?? labels["argocd.argoproj.io/instance"] ??
    (isApplied ? labels["app.kubernetes.io/instance"] : undefined);
}

/** Searches the target cluster. The Release's author learns only whether hooks run. */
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
 * Returns undefined unless the last sync has succeeded.
 * @param revisions those that are known to give the Render
 */
export function readArgoDeployment(
  ctx: TakeoverContext,
  application: Unstructured,
  revisions: readonly string[],
): LastDeployment | undefined {
  const state = getObject(application, "status", "operationState");
  if (application.operation || state.phase !== "Succeeded" || getField(state, "operation", "sync", "dryRun")) {
    return undefined;
  }
  const result = getObject(state, "syncResult");
  const synced = asStrings(result.revisions ?? [result.revision]);
  const isSameInput = synced.length > 0 && hasSameSettings(ctx.release, application, result) &&
    synced.every((one) => revisions.some((known) => matchesRevision(known, one)));
  return {
    time: Date.parse(getString(state, "finishedAt")),
    async covers({ group, kind, version, object }) {
      const namespace = resolveObjectNamespace(object, ctx.release, { namespaced: true });
      const { name } = object.metadata;
      // Convoy ends a `generateName` with a hash, and Argo CD with the revision, the phase and the time.
      const prefix = /^(.+)[0-9a-f]{8}$/.exec(name)?.[1];
      const runs = getItems(result, "resources").filter((run) =>
        run.hookType && run.kind === kind && (run.namespace || namespace) === namespace &&
        (run.name === name || (prefix && `${run.name}`.startsWith(prefix) && /sync-\d+$/.test(`${run.name}`)))
      );
      let isDeleted = false;
      for (const run of runs.filter(({ hookPhase }) => hookPhase === "Succeeded")) {
        const found = await findLive(ctx, { group, kind, namespace, name: `${run.name}` }, version);
        if (found && await isCreatedFrom(ctx, found, object)) return true;
        isDeleted ||= !found;
      }
      // A delete policy has removed the object, so only the input of the sync shows what it contained.
      return isDeleted && isSameInput;
    },
  };
}

/** Whether the sync rendered its revision as the Release does. */
function hasSameSettings({ spec }: Release, application: Unstructured, result: JsonObject): boolean {
  const listSources = (owner: unknown): unknown[] => {
    const sources = getItems(owner, "sources");
    return sources.length > 0 ? sources : [getObject(owner, "source")];
  };
  const sources = listSources(result);
  if (spec.mutations?.length || spec.images?.length) return false;
  if (spec.convertedFrom) return equalJson(sources, listSources(application.spec));
  const hasSettings = (owner: unknown): boolean =>
    ["helm", "kustomize", "jsonnet", "substitute", "plugin"].some((field) => getField(owner, field));
  return sources.length === 1 && getField(sources[0], "path") === spec.source.git?.path &&
    ![sources[0], getField(sources[0], "directory"), spec.render].some(hasSettings);
}
