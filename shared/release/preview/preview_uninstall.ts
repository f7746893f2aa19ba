/** Predicts which objects an uninstall keeps. It calls the checks of the uninstall itself, and only reads. @module */
import type { Release } from "../../api/mod.ts";
import { forEachLimit } from "../../base/runtime/mod.ts";
import { getLive } from "../../cluster/apply/mod.ts";
import type { Target } from "../../cluster/target/mod.ts";
import type { KubeClient } from "../../kube/client/mod.ts";
import { entryId, entryKey, formatObjectRef, type ManagedEntry } from "../../status/inventory/mod.ts";
import { loadLastManifests } from "../../hub/mod.ts";
import { findContent, previewRemoval, type RemoveContext } from "../changes/removal.ts";
import { locateEntry } from "../changes/live.ts";
import { findClaims } from "../changes/handover.ts";
import { readPeers } from "../peers/read_peers.ts";

interface UninstallInput {
  release: Release;
  /** The client for Convoy's API server. */
  client: KubeClient;
  target: Target;
  signal: AbortSignal;
}

/** Returns the reason for each entry whose object would not be deleted. */
export async function previewUninstall(
  input: UninstallInput,
  entries: readonly ManagedEntry[],
): Promise<Map<ManagedEntry, string>> {
  return (await checkUninstall({ ...input, peers: await readPeers(input.client, input.release) }, entries)).kept;
}

/** Returns the reasons of the entries that would be kept, and of those that could not be checked. */
export async function checkUninstall(
  ctx: RemoveContext,
  entries: readonly ManagedEntry[],
): Promise<Record<"kept" | "failed", Map<ManagedEntry, string>>> {
  const { release, client } = ctx;
  const failed = new Map<ManagedEntry, string>();
  const claims = await findClaims(ctx, entries.map(entryKey));
  const kept = new Map<ManagedEntry, string>();
  for (const entry of entries) {
    if (claims.has(entryId(entry))) kept.set(entry, `it is handed over to Release ${claims.get(entryId(entry))}`);
  }
  const unclaimed = entries.filter((entry) => !kept.has(entry));
  const manifests = await loadLastManifests(unclaimed, release, client);
  for (const [entry, outcome] of await previewRemoval(ctx, unclaimed, { cause: "uninstall", manifests })) {
    if (outcome.kind === "keep" || outcome.kind === "hold") kept.set(entry, outcome.reason);
    else if (outcome.kind === "failed") failed.set(entry, outcome.reason);
  }
  // The uninstall checks a Namespace or a CRD after its contents, when it knows which of them stay.
  for (const entry of entries.filter((entry) => !kept.has(entry))) {
    const content = findContent(entry, kept.keys());
    if (content) kept.set(entry, `${formatObjectRef(content)} would be deleted with it`);
  }
  return { kept, failed };
}

/** Returns the entries whose objects exist. */
export async function listRemaining(
  target: Target,
  entries: readonly ManagedEntry[],
  signal: AbortSignal,
): Promise<ManagedEntry[]> {
  const remaining: ManagedEntry[] = [];
  await forEachLimit(entries, async (entry) => {
    const location = await locateEntry(entry, target);
    if (location && await getLive(target, location.resource, location.key, signal)) remaining.push(entry);
  });
  return remaining;
}
