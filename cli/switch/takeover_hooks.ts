/** Tells in the plan of a switch which hooks a takeover runs. @module */
import type { Release, ReleaseInventory } from "../../shared/api/mod.ts";
import { DEPLOYER_GROUPS } from "../../shared/api/state/mod.ts";
import type { PlannedHook } from "../../shared/cluster/diff/mod.ts";
import { ignoreForbidden, type Unstructured } from "../../shared/kube/client/mod.ts";
import { findLive } from "../../shared/release/changes/live.ts";
import { previewHooks } from "../../shared/release/diff/mod.ts";
import { previewHooksOnCluster, PROVEN_HOOKS } from "../../shared/release/takeover/proven_hooks.ts";
import { readRender } from "../commands/common/preview/compare.ts";
import { tryOnCluster } from "../commands/common/preview/preview_request.ts";
import type { ApiConnection } from "../common/connect.ts";
import { findFollowingRoot } from "../wait/conversion.ts";

/** The result follows the word "runs". */
export async function describeHooks(
  api: ApiConnection,
  release: Release,
  inventory: ReleaseInventory | undefined,
  renderRef: string,
): Promise<string> {
  const now = api.clock.now();
  const { objects } = await readRender(api.client, release, renderRef);
  const hooks = previewHooks(release, inventory, objects, { renderRef }, now).hooks.filter(isStarted);
  if (hooks.length === 0) return "no hooks";
  const preview = await tryOnCluster(api, release, (target, signal) => {
    const ctx = { release, inventory, target, signal, now, readOrigin: () => readOrigin(api, release) };
    return previewHooksOnCluster(ctx, objects, { renderRef });
  });
  if (typeof preview === "string") return `${formatRun(hooks)}, unless ${PROVEN_HOOKS}`;
  const run = formatRun(preview.hooks.filter(isStarted));
  return preview.proven.length === 0 ? run : `${run}. It skips ${formatHooks(preview.proven)}, because ${PROVEN_HOOKS}`;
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

async function readOrigin(api: ApiConnection, release: Release): Promise<Unstructured | undefined> {
  const origin = release.spec.convertedFrom;
  const group = origin && DEPLOYER_GROUPS.get(origin.kind);
  const settings = group && (await ignoreForbidden(findFollowingRoot(api.client, release)))?.spec.render.convert;
  if (!settings) return undefined;
  const reader = { ...release, spec: { ...release.spec, cluster: settings.cluster } };
  const found = await tryOnCluster(api, reader, (target, signal) => findLive({ target, signal }, { ...origin, group }));
  return typeof found === "string" ? undefined : found?.live;
}
