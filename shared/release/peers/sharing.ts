/** Defines between which Releases an object can be handed over. @module */
import {
  clusterKey,
  goesToHub,
  GROUP,
  isHubOnly,
  type Release,
  RELEASE_SCOPE_KINDS,
  tenantKey,
} from "../../api/mod.ts";
import { getOwner } from "../../cluster/target/mod.ts";
import { parseReleaseKey } from "../../hub/mod.ts";
import { keyOf } from "../../kube/client/mod.ts";
import { isDeletedOrRetired } from "../common/mod.ts";
import type { Peer, PeerReleases } from "./peers.ts";
import { entryId, type EntryKey } from "../../status/inventory/mod.ts";

/** Returns the peers, and the parents with another namespace or Cluster that can take over some of the objects. */
export async function listReceivers(
  peers: PeerReleases,
  release: Release,
  objects: readonly EntryKey[],
): Promise<Peer[]> {
  const receivers = peers.list(release);
  const inHub = objects.filter(({ group }) => goesToHub(release, group));
  if (inHub.length === 0) return receivers;
  const children = new Map<EntryKey, Release | undefined>();
  for (const key of inHub.filter(({ kind }) => kind === "Release")) {
    children.set(key, await peers.readRelease(keyOf({ metadata: key })));
  }
  for (
    const namespace of new Set([
      ...listTrustedNamespaces(release),
      ...inHub.flatMap((key) => key.namespace || []),
    ])
  ) {
    for (const other of await peers.listParents(namespace)) {
      if (tenantKey(other) === tenantKey(release) || isDeletedOrRetired(other) || other.spec.observeOnly) continue;
      const shared = inHub.filter((key) => canTakeOver(other, release, key, children.get(key)));
      if (shared.length > 0) {
        receivers.push({ ...await peers.readPeer(other), sharedIds: new Set(shared.map(entryId)) });
      }
    }
  }
  return receivers;
}

/**
 * Releases of one namespace and Cluster share all objects. Other parents share those in the hub.
 * @param child the object, if it is a Release and is known
 */
export function canTakeOver(receiver: Release, giver: Release, key: EntryKey, child?: Release): boolean {
  if (tenantKey(receiver) === tenantKey(giver)) return true;
  if (!goesToHub(receiver, key.group) || !goesToHub(giver, key.group)) return false;
  const { namespace = "" } = receiver.metadata;
  const isInScope = key.namespace === namespace && RELEASE_SCOPE_KINDS.has(`${key.group}/${key.kind}`);
  if (receiver.spec.hub!.scope !== "Fleet") {
    return isInScope && (!child || isHubOnly(child) || clusterKey(child) === clusterKey(receiver));
  }
  // A team must not be able to keep a RoleBinding or a Grant that an administrator removes.
  const isOwnSet = key.namespace === namespace && key.group === GROUP && key.kind === "ReleaseSet";
  return isInScope || isOwnSet || listTrustedNamespaces(giver).includes(namespace);
}

/** Returns the namespaces of the Release and of its parent. */
function listTrustedNamespaces(release: Release): string[] {
  return [release.metadata, parseReleaseKey(getOwner(release)?.release ?? "")].flatMap((key) => key?.namespace ?? []);
}
