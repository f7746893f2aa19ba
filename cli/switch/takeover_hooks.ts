/**
 * Describes the hooks that a Release will run when it takes over an application from Argo CD or Flux. `convoy switch`
 * shows the description in its plan.
 * @module
 */
import type { Release, ReleaseInventory } from "../../shared/api/mod.ts";
import type { PlannedHook } from "../../shared/cluster/diff/mod.ts";
import { ignoreForbidden } from "../../shared/kube/client/mod.ts";
import { readOrigin, type ToolConnector } from "../../shared/release/common/mod.ts";
import { previewHooks } from "../../shared/release/diff/mod.ts";
import { previewHooksOnCluster, PROVEN_HOOKS } from "../../shared/release/takeover/proven_hooks.ts";
import { readRender } from "../commands/common/preview/compare.ts";
import { tryOnCluster } from "../commands/common/preview/preview_request.ts";
import type { ApiConnection } from "../common/connect.ts";
import { findFollowingRoot } from "../wait/conversion.ts";

/** Returns whether the takeover may run hooks, and a `text` that completes the sentence "The takeover runs …". */
export async function previewTakeoverHooks(
  api: ApiConnection,
  release: Release,
  inventory: ReleaseInventory | undefined,
  renderRef: string,
): Promise<{ mayRun: boolean; text: string }> {
  const now = api.clock.now();
  const { objects } = await readRender(api.client, release, renderRef);
  const hooks = previewHooks(release, inventory, objects, { renderRef }, now).hooks.filter(isStarted);
  if (hooks.length === 0) return { mayRun: false, text: "no hooks" };
  const readRoot = () => ignoreForbidden(findFollowingRoot(api.client, release));
  const connect: ToolConnector = async (reader, read) => {
    const found = await tryOnCluster(api, reader, read);
    return typeof found === "string" ? undefined : found;
  };
  const preview = await tryOnCluster(api, release, (target, signal) => {
    const ctx = { release, inventory, target, signal, now, readOrigin: () => readOrigin(release, readRoot, connect) };
    return previewHooksOnCluster(ctx, objects, { renderRef });
  });
  if (typeof preview === "string") return { mayRun: true, text: `${formatRun(hooks)}, unless ${PROVEN_HOOKS}` };
  const started = preview.hooks.filter(isStarted);
  const skipped = preview.proven.length > 0 ? `. It skips ${formatHooks(preview.proven)}, because ${PROVEN_HOOKS}` : "";
  const cause = started.length > 0 && preview.cause ? `, because ${preview.cause}` : "";
  return { mayRun: started.length > 0, text: formatRun(started) + cause + skipped };
}

function isStarted({ phase }: PlannedHook): boolean {
  return phase !== "OnFailure";
}

function formatRun(hooks: readonly PlannedHook[]): string {
  return hooks.length > 0 ? `these hooks: ${formatHooks(hooks)}` : "no hooks";
}

function formatHooks(hooks: readonly PlannedHook[]): string {
  return hooks.map(({ phase, kind, name }) => `${kind} ${name} (${phase})`).join(", ");
}
