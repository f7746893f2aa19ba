/** The context that the hook steps share, and access to the hook records in the inventory. @module */
import { type HookRecord, RELEASE_INVENTORIES, type ReleaseInventory } from "../../../shared/api/mod.ts";
import { resolveObjectNamespace } from "../../../shared/cluster/apply/mod.ts";
import {
  type EntryKey,
  type HookEntry,
  hookId,
  hooksWriter,
  recordedHooks,
} from "../../../shared/status/inventory/mod.ts";
import { runsToCompletion } from "../../../shared/render/pipeline/mod.ts";
import { toObjectKey } from "../../../shared/release/common/mod.ts";
import type { Uses } from "../context.ts";
import type { Rendered } from "../../../shared/release/render/renderer.ts";
import type { RenderHook } from "../../../shared/release/diff/mod.ts";
import { computeHookStates, type HookOperation, type HookStatus } from "./state.ts";
import { ignoreNotFound } from "../../../shared/kube/client/mod.ts";

/** The annotation of a hook's Job or Pod that names the Render for which it runs. */
export const HOOK_RENDER_ANNOTATION = "convoy.kumodo.io/hook-render";

export type HookDeps = Uses<
  "release" | "target" | "client" | "writer" | "events" | "signal" | "inventory" | "hookCache"
>;

/** The hooks of one rollout or uninstall. */
export interface HookContext extends HookDeps {
  operation: HookOperation;
  hooks: readonly RenderHook[];
  mask: Rendered["mask"];
}

export function isDeleteHook({ phase }: Pick<HookRecord, "phase">): boolean {
  return phase === "PreDelete" || phase === "PostDelete";
}

export function hookStates({ hooks, inventory, operation, hookCache }: HookContext): HookStatus[] {
  return hooks.length === 0 ? [] : computeHookStates(hooks, recordedHooks(inventory()), operation, hookCache.delays);
}

export function hookKey(
  { release }: Pick<HookContext, "release">,
  { group, kind, object, runsToCompletion }: RenderHook,
): EntryKey {
  const namespace = resolveObjectNamespace(object, release, {
    namespaced: runsToCompletion || object.metadata.namespace !== undefined,
  });
  return { group, kind, namespace, name: object.metadata.name };
}

/** Returns the record of a hook that has not run. */
export function newRecord(ctx: HookContext, hook: RenderHook): HookEntry {
  const { name, phase, timeout } = hook;
  const timeoutSeconds = timeout && Math.ceil(timeout / 1000);
  const key = hookKey(ctx, hook);
  const awaited = hook.runsToCompletion && !runsToCompletion(key) && { awaited: true };
  return { ...key, name, phase, renderRef: ctx.operation.renderRef, timeoutSeconds, ...awaited };
}

/** Reads the inventory from the API server. A stale cache could lack a record, and that hook would run twice. */
export async function refreshRecords({ release, client, writer, signal }: HookDeps): Promise<void> {
  const key = toObjectKey(release.metadata);
  const inventory = await ignoreNotFound(client.get<ReleaseInventory>(RELEASE_INVENTORIES, key, { signal }));
  if (inventory) writer.writeCache.record(inventory);
}

/** Adds or replaces the `changed` records and drops the `removed` ones. */
export async function writeRecords(
  ctx: HookDeps,
  changed: readonly HookEntry[],
  removed: readonly HookRecord[] = [],
): Promise<void> {
  const inventory = ctx.inventory();
  if (!inventory || changed.length + removed.length === 0) return;
  const ids = new Set([...changed, ...removed].map(hookId));
  const others = recordedHooks(inventory).filter((record) => !ids.has(hookId(record)));
  // The records are sorted so that the list does not depend on the order of the writes.
  await hooksWriter.run({
    writer: ctx.writer,
    inventory,
    hooks: [...others, ...changed].sort((a, b) => hookId(a) < hookId(b) ? -1 : 1),
  });
}
