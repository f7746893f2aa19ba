/**
 * Records which Secrets have values that a chart has generated, such as random passwords, and the
 * PersistentVolumeClaims whose data may be unusable without those values.
 * @module
 */
import type { Release } from "../../../api/mod.ts";
import type { ClaimUse } from "../../../cluster/deletion/mod.ts";
import type { Unstructured } from "../../../kube/client/mod.ts";
import { isSecret } from "../../../masking/mod.ts";
import { selectManagedObjects } from "../annotations/hooks.ts";
import { type ClaimUses, listClaimUses } from "./claim_uses.ts";
import { identifySecret } from "./cluster_values.ts";

/**
 * What happens to a Secret's generated values in an upgrade:
 * - `Lookup`: the chart reads them back from the cluster.
 * - `Kept`: the chart generates new ones in each render, and Convoy keeps the old ones.
 * - `Renewed`: the chart generates new ones in each render, and Convoy deploys them.
 */
export type SecretOrigin = "Lookup" | "Kept" | "Renewed";

/** Describes a Secret that has a generated value. It does not contain the Secret's data. */
export interface GeneratedSecret {
  namespace: string;
  name: string;
  origin: SecretOrigin;
  /** The PersistentVolumeClaims of the workloads that use the Secret, in this Render or an earlier one. */
  claims: readonly ClaimUse[];
  /** The PersistentVolumeClaims of the servers, such as a database, that those workloads use or have used. */
  serverClaims?: readonly ClaimUse[];
}

interface Content {
  objects: readonly Unstructured[];
  generatedSecrets?: readonly GeneratedSecret[] | undefined;
}

/**
 * Returns a record for each Secret that has generated values. It omits hooks, which are never pruned.
 * @param origins what an upgrade does with the values of each such Secret, keyed by {@link identifySecret}
 * @param earlier the Release's current manifests, which `objects` will replace
 */
export function recordGeneratedSecrets(
  objects: readonly Unstructured[],
  origins: ReadonlyMap<string, SecretOrigin>,
  { spec }: Release,
  earlier?: Content,
): GeneratedSecret[] {
  const { targetNamespace = "default" } = spec.render;
  return selectManagedObjects(objects).filter(isSecret).flatMap((secret) => {
    const { namespace = targetNamespace, name } = secret.metadata;
    const origin = origins.get(identifySecret(secret));
    if (!origin) return [];
    const uses = [objects, earlier?.objects ?? []].map((all) =>
      listClaimUses(name, all.filter(({ metadata }) => (metadata.namespace ?? targetNamespace) === namespace))
    );
    const recorded = earlier?.generatedSecrets?.find((one) => one.namespace === namespace && one.name === name);
    const merge = (field: keyof ClaimUses): ClaimUse[] =>
      [...new Set([...uses, recorded].flatMap((one) => one?.[field] ?? []))].sort();
    return [{ namespace, name, origin, claims: merge("claims"), serverClaims: merge("serverClaims") }];
  });
}

/**
 * Lists the Secrets with generated values in a Render.
 *
 * Some Renders do not record this list, such as those of Convoy 0.5.0. The function then assumes that all Secrets have
 * generated values. It returns none if the Render is not from a chart (`inputs` is unset in `status.renders`), or if
 * the chart is deterministic (`inputs.pure`).
 */
export function listGeneratedSecrets(release: Release, renderRef: string, render: Content): readonly GeneratedSecret[] {
  if (render.generatedSecrets) return render.generatedSecrets;
  const inputs = release.status?.renders?.find((row) => row.renderRef === renderRef)?.inputs;
  if (!inputs || inputs.pure) return [];
  const origins = new Map(render.objects.filter(isSecret).map((secret) => [identifySecret(secret), "Kept" as const]));
  return recordGeneratedSecrets(render.objects, origins, release);
}
