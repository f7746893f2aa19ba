/**
 * Reads field ownership from `managedFields`, and defines the expected owners independently of the writers' own lists.
 * @module
 */
import { isObject } from "../../shared/base/json/mod.ts";
import type { KubeObject } from "../../shared/kube/client/mod.ts";

/**
 * Maps each leaf path to the field managers that own it through the given operation. List items are addressed by key.
 */
export function getFieldOwners(object: KubeObject, operation: "Apply" | "Update" = "Apply"): Map<string, Set<string>> {
  const owners = new Map<string, Set<string>>();
  for (const entry of object.metadata.managedFields ?? []) {
    if (entry.operation !== operation) continue;
    walk(entry.fieldsV1 ?? {}, "", (path) => {
      let set = owners.get(path);
      if (!set) owners.set(path, set = new Set());
      set.add(entry.manager ?? "");
    });
  }
  return owners;
}

function walk(node: Record<string, unknown>, path: string, leaf: (path: string) => void): void {
  for (const [key, child] of Object.entries(node)) {
    if (key === ".") {
      leaf(path);
      continue;
    }
    const childPath = key.startsWith("f:") ? `${path}.${key.slice(2)}` : `${path}[${key.slice(2)}]`;
    if (isObject(child) && Object.keys(child).length > 0) walk(child, childPath, leaf);
    else leaf(childPath);
  }
}

const CONTROLLER_CONDITION =
  /^\.status\.conditions\[\{"type":"(Applied|RolloutSucceeded|LifecycleSucceeded|Delayed)"\}\]/;
const CONTROLLER_FIELD =
  /^\.status\.(observedGeneration|reconciledAt|source|renderRef|versions\.(running|rollout)|sourceRender|overlayIgnoredGeneration|unapplied|keptFields|unpruned|isPruning|deferredPrune|heldBy|unconfirmedSets|otherPaths|childReads|warnings|waves|next|takeoverBase|setPreview|freeze|pin|lifecycle|resolvedRetentionPolicy|renders|history|mutations|attemptedRevision|attemptedValuesRevision|attemptedImages|attemptedGenerators|references|failedRevisions|commitLog|changeLog|failures|expired|handledSyncRequest|handledChanges|approval|observedSince|overwrites|clusterIdentity|appliedOverrides|appliedGeneration|admittedGeneration|appliedSettings|corrections|applyingGeneration|interruptedBy|remediation|lastSuccessfulRenderRef|degradedBeforeRollout)\b/;

/** Returns the expected field manager of a Release status path, or undefined if the path is unknown. */
export function statusOwner(path: string): string | undefined {
  if (CONTROLLER_CONDITION.test(path) || CONTROLLER_FIELD.test(path)) return "convoy-release-controller";
  if (
    path.startsWith('.status.conditions[{"type":"InSync"}]') ||
    /^\.status\.(checkedRenderRef$|rejection\b|versions\.observed\b)/.test(path)
  ) {
    return "convoy-drift";
  }
  if (/^\.status\.toolObject\b/.test(path)) return "convoy-tool-object";
  if (
    path.startsWith('.status.conditions[{"type":"Healthy"}]') ||
    /^\.status\.(healthSummary|assessedRenderRef)\b/.test(path)
  ) {
    return "convoy-health";
  }
  return undefined;
}

const HEALTH_FIELD =
  /^\.(state|message|cause|hasOutdatedPods|isStarting|isPromoting|isTimed|promotedAt|(lastHealthy|pods|recovery)(\.\w+)?|assessedRenderRef)$/;

/** Returns the field managers that may own an inventory path. Only list keys have more than one. */
export function inventoryOwners(path: string): string[] | undefined {
  const entry = /^\.inventory\[\{.*?\}\](.*)$/.exec(path);
  if (entry) {
    const field = entry[1]!;
    if (field === "" || /^\.(group|kind|namespace|name)$/.test(field)) {
      return ["convoy-release-inventory", "convoy-health", "convoy-drift"];
    }
    if (/^\.(version|renderRef|observedRenderRef|wave|unchanged|stale|removedSet|keepsObjects)$/.test(field)) {
      return ["convoy-release-inventory"];
    }
    if (HEALTH_FIELD.test(field)) return ["convoy-health"];
    if (/^\.drift\b/.test(field)) return ["convoy-drift"];
    return undefined;
  }
  const hook = /^\.hooks\[\{.*?\}\](.*)$/.exec(path);
  if (hook) {
    const field = hook[1]!;
    if (field === "" || /^\.(name|phase)$/.test(field)) return ["convoy-release-hooks", "convoy-health"];
    if (/^\.(group|kind|namespace|renderRef|run|startedAt|waitingSince|timeoutSeconds|awaited)$/.test(field)) {
      return ["convoy-release-hooks"];
    }
    if (/^\.(state|assessedRun|lostStart|finishedAt|message|cause)$/.test(field)) return ["convoy-health"];
    return undefined;
  }
  if (/^\.metadata\.(ownerReferences|annotations)/.test(path)) return ["convoy-release-inventory"];
  return undefined;
}
