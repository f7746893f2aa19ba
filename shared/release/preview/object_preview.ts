/** The input of a preview, and its result for one object. @module */
import type { Release, ReleaseInventory } from "../../api/mod.ts";
import { forEachLimit } from "../../base/runtime/mod.ts";
import { DiscoveryError, type KubeClient, StatusError, type Unstructured } from "../../kube/client/mod.ts";
import type { EntryKey } from "../../status/inventory/mod.ts";
import type { PeerReleases } from "../peers/peers.ts";
import type { AddedFields, ObjectNote, ReportEntry } from "../../cluster/diff/mod.ts";
import type { Redact } from "../../masking/mod.ts";
import type { Target } from "../../cluster/target/mod.ts";
import type { ResolvedRender } from "../../render/pipeline/mod.ts";

/** What a Plan knows about the rest of its change. With it, creations and deletions also get a full dry run. */
export interface PlanScope {
  /** Selects the manifests that get a dry run. */
  isChanged(object: Unstructured): boolean;
  /** Returns the other Releases as the change leaves them. */
  readPeers(): Promise<PeerReleases>;
  /** Returns the Release with this key if the change makes it hand the object over. */
  findGiver(owner: string, object: EntryKey): Release | undefined;
}

export type ObjectsInput = PreviewInput & { plan?: PlanScope };

export interface ObjectPreview {
  key: EntryKey;
  live?: Unstructured | undefined;
  desired?: Unstructured | undefined;
  /** `Keep` and `HandOver` apply to an object that is removed from the Render, but not deleted. */
  effect?: "Delete" | "Keep" | "HandOver" | "Recreate";
  /** Why the object is not deleted. */
  reason?: string;
  /** The key of the Release to which the object belongs, if that is the conflict. */
  owner?: string;
  error?: string;
  /** Why the cluster does not accept the change. An `error` without it means that the object could not be read. */
  cause?: StatusError | "Conflict" | "Unserved" | "Irreversible";
  note?: string | undefined;
  added?: string[];
}

/** Converts an API error into the result for one object. For Secrets the message is dropped, as it may quote data. */
export async function orUnknown(
  key: EntryKey,
  preview: () => Promise<Omit<ObjectPreview, "key">>,
): Promise<ObjectPreview> {
  try {
    return { key, ...await preview() };
  } catch (error) {
    if (error instanceof DiscoveryError) return { key, error: error.message };
    if (!(error instanceof StatusError)) throw error;
    const isHidden = key.kind === "Secret";
    return {
      key,
      cause: error,
      error: isHidden ? `the cluster rejected the request: ${error.reason || error.code}` : error.message,
    };
  }
}

export async function mapLimit<T, R>(values: readonly T[], convert: (value: T) => Promise<R>): Promise<R[]> {
  const results: R[] = [];
  await forEachLimit([...values.entries()], async ([index, value]) => {
    results[index] = await convert(value);
  });
  return results;
}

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
