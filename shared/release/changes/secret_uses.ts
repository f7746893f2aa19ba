/**
 * Finds the volumes and external databases whose data may still need a Secret's generated values, such as a password.
 * @module
 */
import { getEnvironment, type Release } from "../../api/mod.ts";
import type { SecretUses } from "../../cluster/deletion/mod.ts";
import type { KubeClient, Unstructured } from "../../kube/client/mod.ts";
import { describeClient, listClaimUses, listGeneratedSecrets, tryGetRender } from "../../render/pipeline/mod.ts";

/**
 * Returns what may still need the Secret's generated values, such as a password: PersistentVolumeClaims, and workloads
 * that may use the values for data outside the Release, such as an external database.
 * @param renderRef the name of the last rendered manifests that have the Secret's generated values
 */
export async function findSecretUses(
  { release, client }: { release: Release; client: KubeClient },
  { namespace, name }: { namespace?: string | undefined; name: string },
  renderRef: string,
): Promise<SecretUses> {
  const { targetNamespace = "default" } = release.spec.render;
  const render = await tryGetRender(client, release.metadata, renderRef);
  const selectLocal = (objects: readonly Unstructured[] = []): Unstructured[] =>
    objects.filter(({ metadata }) => (metadata.namespace ?? targetNamespace) === namespace);
  const record = render &&
    listGeneratedSecrets(release, renderRef, render).find((one) => one.namespace === namespace && one.name === name);
  const { claims, serverClaims = [] } = record ?? listClaimUses(name, selectLocal(render?.objects));
  const own = { claims: [...claims, ...serverClaims] };
  // Whether the Secret holds only a certificate that is regenerated anyway. Losing such a Secret does no harm. This is
  // false if the chart also reads values back from the Secret with `lookup`, such as passwords.
  const isRenewed = record?.origin === "Renewed" &&
    !render?.clusterValues?.some(({ secret }) => secret.split("/")[1] === name);
  // Return only the PersistentVolumeClaims, and ignore external databases, in two cases:
  // - The Secret holds only a regenerated certificate.
  // - The Release deploys a pull request. Otherwise a shared database would block the deletion of every pull request's
  //   Secret.
  if (getEnvironment(release) !== undefined || isRenewed) return own;
  // Search the earlier Renders too, because an earlier commit may have removed the workload that used the Secret.
  let found = describeClient(name, selectLocal(render?.objects));
  for (const row of release.status?.renders?.toReversed() ?? []) {
    found ??= describeClient(name, selectLocal((await tryGetRender(client, release.metadata, row.renderRef))?.objects));
  }
  return { ...own, client: found ?? { secrets: [name], configMaps: [], settings: [], containers: [], objects: [] } };
}
