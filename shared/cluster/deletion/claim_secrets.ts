/**
 * Prevents the deletion of a Secret with generated values, such as a database password, while data in a
 * PersistentVolumeClaim or outside the cluster may still need it.
 * @module
 */
import { NAMESPACES } from "../../api/mod.ts";
import type { Unstructured } from "../../kube/client/mod.ts";
import { usesExternalStore } from "./external_stores.ts";
import { allowsDataLoss, deleteDataHint } from "./markers.ts";
import { formatObject, holdsData } from "./objects.ts";
import { CLAIMS, type ClusterReader, unlessForbidden } from "./reader.ts";
import { findServerClaims } from "./server_claims.ts";
import type { ClaimUse, DeletionScope, Denial, SecretUses } from "./types.ts";

/** Returns the claims that hold data and match an entry of `uses`. For example, `data-db-*` matches `data-db-0`. */
export function selectBoundClaims(claims: readonly Unstructured[], uses: readonly ClaimUse[]): Unstructured[] {
  return claims.filter((claim) =>
    holdsData(claim) &&
    [claim.metadata.name, claim.metadata.name.replace(/\d+$/, "*")].some((use) => uses.includes(use))
  );
}

/** Returns the claims whose data may need the Secret. */
export async function findNeedingClaims(
  secret: Unstructured,
  { claims, client }: SecretUses,
  reader: ClusterReader,
): Promise<Unstructured[]> {
  const { namespace = "" } = secret.metadata;
  return [
    ...claims.length > 0 ? selectBoundClaims(await reader.list(CLAIMS, namespace), claims) : [],
    // Also include the claims of the servers that the workloads connect to, such as a shared database. Skip those if
    // the Secret has the annotation `convoy.kumodo.io/delete-data`, with which the user accepts losing access to that
    // data.
    ...client && !allowsDataLoss(secret) ? await findServerClaims(namespace, client, reader) : [],
  ];
}

/**
 * Whether a database or an object store outside the cluster may need the Secret. Convoy cannot tell when such data is
 * deleted.
 */
export async function isNeededExternally(
  secret: Unstructured,
  { client }: SecretUses,
  reader: ClusterReader,
): Promise<boolean> {
  if (!client || allowsDataLoss(secret) || secret.type === "kubernetes.io/tls") return false;
  return await usesExternalStore(secret.metadata.namespace ?? "", client, reader);
}

/**
 * Returns a denial if deleting the Secret could make data inaccessible. The data can be in a PersistentVolumeClaim or
 * outside the cluster. A claim does not count if it is being deleted along with the Secret.
 */
export async function checkClaimSecret(
  secret: Unstructured,
  uses: SecretUses | undefined,
  reader: ClusterReader,
  { cause, isAlsoDeleted }: DeletionScope,
): Promise<Denial | undefined> {
  if (!uses) return undefined;
  const { namespace = "" } = secret.metadata;
  for (const claim of await findNeedingClaims(secret, uses, reader)) {
    const destroysClaim = (object: Unstructured | undefined): boolean =>
      object !== undefined && isAlsoDeleted?.(object) === true && (allowsDataLoss(object) || allowsDataLoss(claim));
    if (await reader.isBeingDeleted(claim, destroysClaim)) continue;
    if (destroysClaim(await unlessForbidden(reader.get(NAMESPACES, namespace)))) return undefined;
    const hint = allowsDataLoss(secret) && cause === "prune" ? "it is deleted after that claim" : deleteDataHint(cause);
    // Do not name a claim in another namespace, because the Release's author may have no access to that namespace.
    const other = claim.metadata.namespace;
    const subject = other === namespace ? formatObject(claim) : `a PersistentVolumeClaim in namespace ${other}`;
    return { kind: "hold", reason: `its generated values may be needed to access the data of ${subject} (${hint})` };
  }
  if (!await isNeededExternally(secret, uses, reader)) return undefined;
  const container = await unlessForbidden(reader.get(NAMESPACES, namespace));
  if (container && allowsDataLoss(container) && isAlsoDeleted?.(container)) return undefined;
  const subject = "a database or object store outside the cluster";
  return { kind: "hold", reason: `${subject} may need its generated values (${deleteDataHint(cause)})` };
}
