/** Warns about a Release that no Grant allows. The controllers enforce Grants, because those can change later. @module */
import {
  checkSourceGrant,
  type Cluster,
  getClusterAccess,
  getClusterRef,
  getSourceRef,
  type Grant,
  GROUP,
  listImageUses,
  type Release,
  releaseSpec,
} from "../../../shared/api/mod.ts";
import { type JsonObject, parseJson } from "../../../shared/base/json/mod.ts";
import type { Storage } from "../../storage/mod.ts";

/** Returns the warnings for references to other namespaces. They never reveal whether an object in another namespace exists. */
export async function warnAboutGrants(storage: Storage, namespace: string, object: JsonObject): Promise<string[]> {
  const { cluster, source, serviceAccountName, render, images, hub } = object["spec"] as Partial<Release["spec"]> ?? {};
  const parsed = releaseSpec.safeParse({ cluster, source, serviceAccountName, images, hub });
  // Validation reports an invalid spec.
  if (!parsed.success) return [];
  const release = { metadata: { namespace }, spec: { ...parsed.data, render: render ?? {} } } as Release;
  const clusterRef = getClusterRef(release);
  const sourceRef = getSourceRef(release);
  if (sourceRef.namespace === namespace && clusterRef.namespace === namespace) return [];
  const read = async <T>(plural: string, ref: { namespace: string; name: string }): Promise<T | undefined> => {
    const stored = await storage.get(`/${GROUP}/${plural}/${ref.namespace}/${ref.name}`);
    return stored && parseJson(stored.value) as T;
  };
  const target = await read<Cluster>("clusters", clusterRef);
  const grants = new Map<string, Grant[]>();
  for (const owner of new Set([clusterRef.namespace, sourceRef.namespace])) {
    const { items } = await storage.list(`/${GROUP}/grants/${owner}/`);
    grants.set(owner, items.map(({ value }) => parseJson(value) as unknown as Grant));
  }
  const listGrants = (owner: string): Grant[] => grants.get(owner) ?? [];
  const deniedImages = listImageUses(release).map((use) => checkSourceGrant(listGrants, namespace, getSourceRef(use)));
  return [
    getClusterAccess(listGrants, release, target).denied,
    checkSourceGrant(listGrants, namespace, sourceRef, await read(sourceRef.resource.plural, sourceRef)),
    ...new Set(deniedImages),
  ].filter((denied) => typeof denied === "string").map((denied) => `${denied}; nothing is applied`);
}
