/** Presents the objects and hooks of a Release's inventory. @module */
import { type Release, RELEASE_INVENTORIES, type ReleaseInventory, RELEASES } from "../../shared/api/mod.ts";
import {
  parseStaleWarnings,
  readReleaseState,
  type ReleaseState,
  showConditions,
  type ShownCondition,
} from "../../shared/api/state/mod.ts";
import { hasReason, ignoreNotFound } from "../../shared/kube/client/mod.ts";
import {
  type EntryKey,
  entryKey,
  hookObject,
  isManifestAssessed,
  monitoredEntries,
  recordedHooks,
} from "../../shared/status/inventory/mod.ts";
import { formatNames } from "../../shared/base/format/mod.ts";
import type { WarnedConnection } from "./connection.ts";

export interface ShownObject extends EntryKey {
  wave: number;
  /** A health state, or `Stale`. */
  health: string;
  /** A drift state, or `Stale`. */
  sync: string;
  /** Set if the drift includes an image, or a whole container. */
  hasChangedImage?: true;
  message: string;
}

export interface ShownHook extends EntryKey {
  phase: string;
  state: string;
  message: string;
}

export interface ReleaseDetails {
  release: Release;
  inventory: ReleaseInventory | undefined;
  state: ReleaseState;
  conditions: ShownCondition[];
  objects: ShownObject[];
  hooks: ShownHook[];
}

const MAX_FIELDS = 5;
const IMAGE_PATH = /\/(image|(containers|initContainers)(\[[^\]]*\])?)$/;

/** @param onForbidden if set, a user who may not read the inventory gets the conditions without objects */
export async function readReleaseDetails(
  api: WarnedConnection,
  name: string,
  onForbidden?: () => void,
): Promise<ReleaseDetails> {
  const key = { namespace: api.namespace, name };
  const release = await api.client.get<Release>(RELEASES, key);
  const state = readReleaseState(release, parseStaleWarnings(api.getWarnings()));
  const conditions = showConditions(state);
  const inventory = await ignoreNotFound(api.client.get<ReleaseInventory>(RELEASE_INVENTORIES, key)).catch((error) => {
    if (!onForbidden || !hasReason(error, "Forbidden")) throw error;
    return void onForbidden();
  });
  // The inventory retains its last results while the cluster is unreachable.
  const [isHealthStale, isDriftStale] = ["Healthy", "InSync"].map((type) =>
    conditions.some((c) => c.type === type && (c.status === "Stale" || c.reason === "ClusterUnreachable"))
  );
  const objects = monitoredEntries(inventory).map((entry): ShownObject => {
    const { drift } = entry;
    const health = isHealthStale ? "Stale" : isManifestAssessed(entry) && entry.state || "Unknown";
    const sync = isDriftStale ? "Stale" : drift?.checkedRenderRef === entry.renderRef ? drift.state : "Unknown";
    const messages = [
      health !== "Healthy" && health !== "Stale" && entry.message,
      sync === "Drifted" && describeDrift(drift?.fields ?? [], drift?.changedBy?.[0]?.manager, release),
    ];
    const hasChangedImage = sync === "Drifted" && drift?.fields?.some((path) => IMAGE_PATH.test(path));
    return {
      ...entryKey(entry),
      wave: entry.wave ?? 0,
      health,
      sync,
      ...hasChangedImage && { hasChangedImage },
      message: messages.filter(Boolean).join("; "),
    };
  });
  const hooks = recordedHooks(inventory).map((hook): ShownHook => {
    const result = hook.assessedRun === hook.run ? hook.state : undefined;
    const isFinished = result === "Succeeded" || result === "Failed";
    const state = !isFinished && isHealthStale ? "Stale" : result ?? (hook.startedAt ? "Running" : "Pending");
    const message = result && result !== "Succeeded" && hook.message || "";
    return { ...hookObject(hook), phase: hook.phase, state, message };
  });
  return { release, inventory, state, conditions, objects, hooks };
}

export function isUnhealthy({ health }: ShownObject): boolean {
  return ["Degraded", "Missing", "Progressing"].includes(health);
}

function describeDrift(fields: readonly string[], manager: string | undefined, { status }: Release): string {
  const list = formatNames(fields, MAX_FIELDS);
  // The Release has not applied these objects, so the source may have changed instead of the object.
  if (status?.observedSince) return `differs from the Render in ${list}${manager ? ` (managed by ${manager})` : ""}`;
  return `${list} changed${manager ? ` by ${manager}` : ""}`;
}
