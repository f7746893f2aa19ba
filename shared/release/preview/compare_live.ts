/** Compares a Render with the live objects, for `convoy diff` and the `inspect` role. @module */
import { activeRender, type Release, type ReleaseInventory } from "../../api/mod.ts";
import { equalJson } from "../../base/json/mod.ts";
import { createValueReader, withLiveSecrets } from "../desired/mod.ts";
import type { RenderContent, RolloutAction } from "../../render/pipeline/mod.ts";
import { type ComparedRenders, compareRenders, toLocalTarget } from "../diff/mod.ts";
import { previewHooksOnCluster } from "../takeover/proven_hooks.ts";
import type { PreviewInput, RolloutPreview } from "./object_preview.ts";
import { compareDrift, previewRollout } from "./preview_rollout.ts";
import type { Mask } from "../../masking/mod.ts";
import { describeCluster, type DiffSide } from "../../cluster/diff/mod.ts";
import type { Unstructured } from "../../kube/client/mod.ts";
import { listRoots } from "../../cluster/inspect/mod.ts";

/** The number of retained Renders that are searched for Secret values, in addition to those in use. */
const MAX_RECENT_RENDERS = 10;

export type Side = RenderContent & DiffSide & { action?: RolloutAction | undefined };

interface Comparison extends Omit<PreviewInput, "rendered" | "deployed"> {
  isDrift: boolean;
  isInventoryOnly: boolean;
  side: Side;
  /** The objects of the active Render, if it is stored. */
  deployed: readonly Unstructured[] | undefined;
  /** The mask for the side and for the Renders of {@link listLiveRenders}. */
  mask: Mask;
  /** Removes the objects whose live values the user may not see, before anything is derived from them. */
  withhold?(preview: RolloutPreview): RolloutPreview;
}

/** Returns the names of the Renders whose text the live objects may contain. */
export function listLiveRenders({ status }: Release, inventory: ReleaseInventory | undefined): string[] {
  const entries = [...listRoots(inventory).values()].filter(({ isHook }) => !isHook);
  const users = [...entries, ...status?.renders?.slice(-MAX_RECENT_RENDERS) ?? [], status];
  return [...new Set(users.flatMap((user) => user?.renderRef ?? []))];
}

/** @throws Error if the rollout would not start, TransportError if the cluster becomes unreachable */
export async function compareLive({ side, deployed, mask, withhold, ...input }: Comparison): Promise<ComparedRenders> {
  const { release, isDrift, isInventoryOnly } = input;
  const { objects, label, action } = side;
  const active = activeRender(release.status)?.renderRef;
  // Local files that give the active Render start no new rollout.
  const renderRef = side.renderRef ?? (active && equalJson(deployed, objects) ? active : "local");
  const isStored = release.status?.renders?.some((row) => row.renderRef === renderRef);
  const applied = isStored ? await withLiveSecrets(side, createValueReader(undefined, release, input.target)) : objects;
  const rendered = { renderRef, revision: label, objects: applied, inputs: "", rollout: 0, notes: [], mask: mask.text };
  const compare = isDrift ? compareDrift : previewRollout;
  const preview = await compare({ ...input, rendered, deployed: deployed ?? [] }, isInventoryOnly);
  const redacted = {
    ...preview,
    unknown: preview.unknown.map((one) => ({ ...one, message: mask.text(one.message ?? "") })),
  };
  const { live, desired, unknown, addedFields, notes, ...rest } = withhold?.(redacted) ?? redacted;
  const maskPath = (path: string): string => path.replace(/[^/]{4,}/g, (key) => mask.text(key) === key ? key : "***");
  const hookTarget = renderRef === "local" ? toLocalTarget(release, side) : { renderRef, action };
  const { hooks, skipped } = await previewHooksOnCluster(input, isInventoryOnly ? [] : objects, hookTarget);
  const remarks = {
    addedFields: addedFields.map((entry) => ({ ...entry, paths: entry.paths.map(maskPath) })),
    notes: [...notes.map((note) => ({ ...note, message: mask.text(note.message) })), ...skipped],
    hooks,
    ...rest,
  };
  const liveSide = { ...describeCluster(release), objects: live };
  const desiredSide = { ...side, objects: desired };
  const [from, to] = isDrift ? [desiredSide, liveSide] : [liveSide, desiredSide];
  const total = (isDrift ? preview.live : preview.desired).length + preview.unknown.length;
  return { ...compareRenders(release, from, to, remarks, mask), withheld: unknown, total };
}
