/** The input of a preview, and its result for one object. @module */
import { goesToHub, type Release, type ReleaseInventory } from "../../api/mod.ts";
import { DiscoveryError, type KubeClient, StatusError, type Unstructured } from "../../kube/client/mod.ts";
import type { EntryKey, ManagedEntry } from "../../status/inventory/mod.ts";
import type { AddedFields, ObjectNote, ReportEntry } from "../../cluster/diff/mod.ts";
import type { Redact } from "../../masking/mod.ts";
import type { Target } from "../../cluster/target/mod.ts";
import type { ResolvedRender } from "../../render/pipeline/mod.ts";
import { checkOwnership, getLive, impersonation } from "../../cluster/apply/mod.ts";
import { DeletionGuard } from "../../cluster/deletion/mod.ts";
import type { Uses } from "../context.ts";
import { locateEntry } from "../changes/live.ts";
import type { StoredPeers } from "../peers/stored_peers.ts";
import type { ArtifactStore } from "../../render/artifact/mod.ts";
import { Blocked } from "../common/mod.ts";

/** What a Plan knows about the rest of its change. With it, creations and deletions also get a full dry run. */
export interface PlanScope {
  /** Selects the manifests that get a dry run. */
  isChanged(object: Unstructured): boolean;
  /** The other Releases as the change leaves them. */
  peers: StoredPeers;
  artifacts: ArtifactStore;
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
  /** If `effect` is `Recreate`, the immutable fields that force it. Unset if the cluster's error does not name them. */
  immutable?: string[] | undefined;
  /** Set if the deleted object is a Release, and the objects that it has deployed stay on their cluster. */
  keepsObjects?: boolean | undefined;
  /** Why the object is not deleted. */
  reason?: string;
  /** The key of the Release to which the object belongs, if that is the conflict. */
  owner?: string;
  error?: string;
  /** Why the cluster does not accept the change. An `error` without it means that the object could not be read. */
  cause?: StatusError | "NotGranted" | "Conflict" | "Unserved" | "Irreversible" | "PodSecurity" | "Quota";
  /** Why the apply is not an ordinary update. */
  note?: string | undefined;
  /**
   * The fields that the update leaves at their live values, because the cluster refuses to revert them to the
   * manifest's values. An example is the size of an expanded PersistentVolumeClaim.
   */
  kept?: string[];
  /** The warnings that the API server returned although it accepted the request. They are not redacted. */
  warnings?: string[] | undefined;
  added?: string[];
  /** Whether `desired` differs from `live` at most in fields that are not drift. */
  isIgnored?: boolean;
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

/**
 * Previews a deletion that the guard allows. The result is empty if the Release has no such object.
 * @throws StatusError if the cluster rejects the read or the dry run
 */
export async function previewDeletion(
  { release, target, signal }: Uses<"release" | "target" | "signal">,
  entry: ManagedEntry,
  sendsDryRun: boolean,
): Promise<Omit<ObjectPreview, "key">> {
  const location = await locateEntry(entry, target);
  const { impersonate } = goesToHub(release, entry.group) ? {} : impersonation(release);
  const live = location && await getLive(target, location.resource, location.key, signal, impersonate);
  if (!live || !["own", "former"].includes(checkOwnership(live, release))) return {};
  if (sendsDryRun && !live.metadata.deletionTimestamp) {
    await new DeletionGuard({ target, release, cause: "prune", impersonate, signal }).dryRun(location.resource, live);
  }
  return { live, effect: "Delete" };
}

/** A gate or an invalid Render keeps the rollout from starting. */
export class BlockedRolloutError extends Error {}

export function unlessBlocked<T>(result: T | Blocked): T {
  if (result instanceof Blocked) {
    throw new BlockedRolloutError(`The rollout would fail with ${result.reason}: ${result.message}`);
  }
  return result;
}
