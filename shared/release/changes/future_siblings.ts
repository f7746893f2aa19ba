/** Finds the Releases that a parent has yet to create, for example because a quota rejects them. @module */
import { GROUP, type Release, RELEASE_SETS, RELEASES, type ReleaseSet, releaseSpec } from "../../api/mod.ts";
import { resolveObjectNamespace } from "../../cluster/apply/mod.ts";
import { getOwner } from "../../cluster/target/mod.ts";
import { ignoreNotFound, keyOf, type KubeClient } from "../../kube/client/mod.ts";
import { getGroupVersionKind } from "../../render/pipeline/mod.ts";
import { loadStoredObjects } from "../../hub/mod.ts";

/**
 * Returns the missing children of the Release's parent that may deploy to its cluster. A missing ReleaseSet is
 * represented by its template.
 * @param set the ReleaseSet of the Release, which is then the parent's child
 * @param existing Releases that are known to exist
 */
export async function listFutureSiblings(
  client: KubeClient,
  release: Release,
  set: ReleaseSet | undefined,
  existing: readonly Release[],
): Promise<{ parent: string; future: Release }[]> {
  const owner = getOwner(set ?? release);
  if (!owner?.uid || owner.uid === release.metadata.uid) return [];
  const [parentNamespace = "", parentName = ""] = owner.release.split("/");
  const parent = await ignoreNotFound(client.get<Release>(RELEASES, { namespace: parentNamespace, name: parentName }));
  const renderRef = parent?.status?.sourceRender?.renderRef;
  if (parent?.metadata.uid !== owner.uid || !renderRef || renderRef === parent.status?.renderRef) return [];
  const known = new Set([release, ...existing].map(keyOf));
  const siblings: { parent: string; future: Release }[] = [];
  for (const manifest of await loadStoredObjects(renderRef, parent, client) ?? []) {
    const { group, kind } = getGroupVersionKind(manifest);
    if (group !== GROUP || (kind !== "Release" && kind !== "ReleaseSet")) continue;
    const namespace = resolveObjectNamespace(manifest, parent, { namespaced: true });
    const metadata = { namespace, name: manifest.metadata.name };
    if (kind === "Release" && known.has(keyOf({ metadata }))) continue;
    const declared = Object(manifest["spec"]);
    const fields = kind === "Release" ? declared : { ...declared.template?.spec, cluster: release.spec.cluster };
    const spec = releaseSpec.safeParse(fields).data;
    if (spec?.cluster.name !== release.spec.cluster.name) continue;
    if (await ignoreNotFound(client.get(kind === "Release" ? RELEASES : RELEASE_SETS, metadata))) continue;
    siblings.push({ parent: owner.release, future: { metadata, spec } as Release });
  }
  return siblings;
}
