/** Compares a Render with the live objects, for `convoy diff` and the `inspect` role. @module */
import { activeRender, type Release, type ReleaseInventory } from "../api/mod.ts";
import { equalJson } from "../base/json/mod.ts";
import {
  type AddedFields,
  listKnownSecrets,
  type ObjectNote,
  type PlannedHook,
  type ReportEntry,
} from "../cluster/diff/mod.ts";
import { createRedactor, type Redact } from "../cluster/redaction/mod.ts";
import type { Target } from "../cluster/target/mod.ts";
import type { KubeClient, Unstructured } from "../kube/client/mod.ts";
import type { RenderContent, ResolvedRender, RolloutAction } from "../render/pipeline/mod.ts";
import { managedEntries } from "../status/inventory/mod.ts";
import { previewHooks } from "./rollout_hooks.ts";

export interface PreviewInput {
  release: Release;
  inventory: ReleaseInventory | undefined;
  /** The client for Convoy's API server. */
  client: KubeClient;
  target: Target;
  /** The objects to preview. If they are not a stored Render, `renderRef` can be any name that no stored Render has. */
  rendered: ResolvedRender & { renderRef: string; revision: string; mask: Redact };
  /** The manifests that were applied last. A skipped object gets a note only if its manifest differs. */
  deployed: readonly Unstructured[];
  /**
   * Whether to preview drift instead of a rollout. The Render is then compared as it is stored, without overrides and
   * without the rules for pruning.
   */
  isDrift: boolean;
  /** Omits `spec.createNamespace` and the CRDs from `crds/`. */
  isInventoryOnly: boolean;
  now: number;
  signal: AbortSignal;
}

/** The objects before and after a rollout, without their status and server-managed metadata. */
export interface RolloutPreview {
  live: Unstructured[];
  desired: Unstructured[];
  /** Objects that the target rejects, or that could not be read. */
  unknown: ReportEntry[];
  addedFields: AddedFields[];
  notes: ObjectNote[];
  /** Why the rollout can change more than these objects. */
  warning?: string | undefined;
}

/** The Release controller provides this function, because it calls the checks of the rollout itself. */
export type PreviewRollout = (input: PreviewInput) => Promise<RolloutPreview>;

interface Comparison extends Omit<PreviewInput, "rendered" | "deployed"> {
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
  previewRollout: PreviewRollout,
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
  const preview = await previewRollout({ ...input, rendered, deployed: current ?? [] });
  const rollout = { renderRef, action: side.action };
  return {
    ...preview,
    unknown: preview.unknown.map((entry) => ({ ...entry, message: mask(entry.message ?? "") })),
    notes: preview.notes.map((note) => ({ ...note, message: mask(note.message) })),
    hooks: isInventoryOnly ? [] : previewHooks(release, inventory, side.objects, rollout, now),
    secrets: [side, ...deployed].flatMap((render) => render ? listKnownSecrets(render) : []),
  };
}
