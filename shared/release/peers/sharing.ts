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
import type { EntryKey } from "../../status/inventory/mod.ts";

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
export function listTrustedNamespaces(release: Release): string[] {
  return [release.metadata, parseReleaseKey(getOwner(release)?.release ?? "")].flatMap((key) => key?.namespace ?? []);
}
