/** Provides the deletion guard with information about the other Releases on the cluster. @module */
import { checkOwnership, formatOwner, impersonation, wasApplied } from "../../cluster/apply/mod.ts";
import {
  type DeletionCause,
  type DeletionScope,
  findKeepMarker,
  type RetainedObject,
} from "../../cluster/deletion/mod.ts";
import { keyOf } from "../../kube/client/mod.ts";
import { getGroupVersionKind, wasCreatedAsHook } from "../../render/pipeline/mod.ts";
import { entryId, type EntryKey, entryKey } from "../../status/inventory/mod.ts";
import { isDeletedOrRetired, isOrphaned } from "../common/mod.ts";
import type { Uses } from "../context.ts";

/**
 * Builds the scope of a prune or an uninstall.
 *
 * @param deleting entry IDs that are to be deleted; the caller removes those that turn out to be protected
 * @param desired the Release's objects that stay
 */
export function deletionScope(
  { release, target, signal, peers }: Uses<"release" | "target" | "signal" | "peers">,
  cause: DeletionCause,
  deleting: ReadonlySet<string>,
  desired: readonly EntryKey[],
): DeletionScope {
  let retained: RetainedObject[] | undefined;
  let uninstalling: Set<string> | undefined;
  return {
    target,
    release,
    cause,
    signal,
    ...impersonation(release),
    retained: () =>
      retained ??= [
        ...desired.map((key) => ({ key: entryKey(key) })),
        ...peers.list(release).flatMap((peer) =>
          peer.entries().map((entry) => ({ key: entryKey(entry), release: keyOf(peer.release) }))
        ),
      ],
    isAlsoDeleted(object) {
      const owner = checkOwnership(object, release);
      if (owner === "none" || findKeepMarker(object, owner === "other" ? "uninstall" : cause)) return false;
      if (owner !== "other") {
        return wasCreatedAsHook(object) ||
          deleting.has(entryId({ ...getGroupVersionKind(object), ...object.metadata }));
      }
      uninstalling ??= new Set(
        peers.list(release, true).map((peer) => peer.release)
          .filter((other) => isDeletedOrRetired(other) && !(other.metadata.deletionTimestamp && isOrphaned(other))).map(
            keyOf,
          ),
      );
      return uninstalling.has(formatOwner(object)) && wasApplied(object);
    },
  };
}
