/** Protects the Secret that opens the data of a claim. @module */
import { NAMESPACES } from "../../api/mod.ts";
import { getField, getItems } from "../../base/json_fields/mod.ts";
import type { Unstructured } from "../../kube/client/mod.ts";
import { allowsDataLoss, deleteDataHint } from "./markers.ts";
import { formatObject, holdsData } from "./objects.ts";
import { podReferences } from "./pods.ts";
import { CLAIMS, type ClusterReader, unlessForbidden } from "./reader.ts";
import type { ClaimUse, DeletionScope, Denial } from "./types.ts";

/** Lists the claims of the workloads that use the Secret. @param objects of its namespace */
export function listClaimUses(secret: string, objects: readonly Unstructured[]): ClaimUse[] {
  return objects.flatMap((object) => {
    const owner = getField(object, "spec", "jobTemplate") ?? object;
    const spec = object.kind === "Pod" ? object.spec : getField(owner, "spec", "template", "spec");
    const references = podReferences({ ...object, spec });
    if (!references.has(`Secret/${secret}`)) return [];
    return [
      ...[...references].flatMap((reference) => /^PersistentVolumeClaim\/(.*)/.exec(reference)?.[1] ?? []),
      ...getItems(object, "spec", "volumeClaimTemplates")
        .map((template) => `${getField(template, "metadata", "name")}-${object.metadata.name}-*`),
    ];
  });
}

/** Selects the claims that are among the uses and store data. */
export function selectBoundClaims(claims: readonly Unstructured[], uses: readonly ClaimUse[]): Unstructured[] {
  return claims.filter((claim) =>
    holdsData(claim) &&
    [claim.metadata.name, claim.metadata.name.replace(/\d+$/, "*")].some((use) => uses.includes(use))
  );
}

/** Denies deleting a Secret while one of its claims stays. */
export async function checkClaimSecret(
  { metadata: { namespace = "" } }: Unstructured,
  uses: readonly ClaimUse[],
  reader: ClusterReader,
  { cause, isAlsoDeleted }: DeletionScope,
): Promise<Denial | undefined> {
  if (uses.length === 0) return undefined;
  for (const claim of selectBoundClaims(await reader.list(CLAIMS, namespace), uses)) {
    const destroysClaim = (object: Unstructured | undefined): boolean =>
      object !== undefined && isAlsoDeleted?.(object) === true && (allowsDataLoss(object) || allowsDataLoss(claim));
    if (await reader.isBeingDeleted(claim, destroysClaim)) continue;
    if (destroysClaim(await unlessForbidden(reader.get(NAMESPACES, namespace)))) return undefined;
    const reason = `the data of ${formatObject(claim)} may need its generated values (${deleteDataHint(cause)})`;
    return { kind: "hold", reason };
  }
  return undefined;
}
