/** Compares a Render with the live objects, for `convoy diff` and the `inspect` role. @module */
import { activeRender } from "../../api/mod.ts";
import { equalJson } from "../../base/json/mod.ts";
import { listKnownSecrets, type PlannedHook } from "../../cluster/diff/mod.ts";
import { createRedactor } from "../../masking/mod.ts";
import type { RenderContent, RolloutAction } from "../../render/pipeline/mod.ts";
import { managedEntries } from "../../status/inventory/mod.ts";
import { previewHooks } from "../diff/mod.ts";
import type { PreviewInput, RolloutPreview } from "./object_preview.ts";
import { compareDrift, previewRollout } from "./preview_rollout.ts";

interface Comparison extends Omit<PreviewInput, "rendered" | "deployed"> {
  isDrift: boolean;
  isInventoryOnly: boolean;
  /** `renderRef` is unset for local files. `label` identifies the objects in messages. */
  side: RenderContent & { label: string; renderRef?: string; action?: RolloutAction | undefined };
  /** Returns undefined if the Render is no longer stored. */
  loadRender(renderRef: string): Promise<RenderContent | undefined>;
}

/**
 * The objects are not masked, and only the known Secret values are removed from messages.
 * @throws Error if the rollout would not start, TransportError if the cluster becomes unreachable
 */
export async function compareLive(
  { side, loadRender, ...input }: Comparison,
): Promise<RolloutPreview & { hooks: PlannedHook[]; secrets: string[] }> {
  const { release, inventory, isInventoryOnly, now } = input;
  const active = activeRender(release.status)?.renderRef;
  const refs = new Set([active, release.status?.renderRef, ...managedEntries(inventory).map((e) => e.renderRef)]);
  const deployed = await Promise.all([...refs].map((ref) => ref ? loadRender(ref) : undefined));
  const current = deployed[0]?.objects;
  // Local files that give the active Render start no new rollout.
  const renderRef = side.renderRef ?? (active && equalJson(current, side.objects) ? active : "local");
  const lookedUpSecrets = [side, ...deployed].flatMap((render) => render?.lookedUpSecrets ?? []);
  const mask = createRedactor({ hasSecretInputs: false, secrets: lookedUpSecrets, objects: side.objects });
  const rendered = { renderRef, revision: side.label, objects: side.objects, inputs: "", rollout: 0, notes: [], mask };
  const preview = await (input.isDrift ? compareDrift : previewRollout)(
    { ...input, rendered, deployed: current ?? [] },
    isInventoryOnly,
  );
  const rollout = { renderRef, action: side.action };
  return {
    ...preview,
    unknown: preview.unknown.map((entry) => ({ ...entry, message: mask(entry.message ?? "") })),
    notes: preview.notes.map((note) => ({ ...note, message: mask(note.message) })),
    hooks: isInventoryOnly ? [] : previewHooks(release, inventory, side.objects, rollout, now),
    secrets: [side, ...deployed].flatMap((render) => render ? listKnownSecrets(render) : []),
  };
}
