/** Requests to a ReleaseSet and for its Releases. @module */
import { formatMemberSelector, setLabel } from "../../shared/hub/mod.ts";
import { type Release, RELEASE_SET, RELEASE_SETS, RELEASES, type ReleaseSet } from "../../shared/api/mod.ts";
import { collectionPath, ignoreNotFound, type KubeClient } from "../../shared/kube/client/mod.ts";
import { formatSet } from "../../shared/relations/mod.ts";
import { listAll } from "../common/list_all.ts";

export function setPath({ namespace = "", name }: { namespace?: string | undefined; name: string }): string {
  return `${collectionPath(RELEASE_SETS, namespace)}/${encodeURIComponent(name)}`;
}

/** @throws Error if the set was deleted, even if another one has taken its name */
export async function rereadSet(
  client: KubeClient,
  set: ReleaseSet,
  signal: AbortSignal,
  onWarning: (text: string) => void = () => {},
): Promise<ReleaseSet> {
  const { namespace = "", name, uid } = set.metadata;
  const current = await ignoreNotFound(
    client.get<ReleaseSet>(RELEASE_SETS, { namespace, name }, { signal, onWarning }),
  );
  if (current && current.metadata.uid === uid && !current.metadata.deletionTimestamp) return current;
  throw new Error(`${formatSet(set)} was deleted`);
}

export function listMembers(
  client: KubeClient,
  { metadata: { namespace = "", name } }: ReleaseSet,
): Promise<Release[]> {
  return Array.fromAsync(listAll<Release>(client, RELEASES, { namespace, labelSelector: formatMemberSelector(name) }));
}

/** Returns the set that a Release belongs to, if it exists. */
export async function findOwningSet(client: KubeClient, { metadata }: Release): Promise<ReleaseSet | undefined> {
  const { namespace = "", labels } = metadata;
  const label = labels?.[RELEASE_SET];
  if (!label) return undefined;
  const set = await ignoreNotFound(client.get<ReleaseSet>(RELEASE_SETS, { namespace, name: label }));
  // The label of a long name is truncated, and ends with a digest.
  if (set || !/-[0-9a-f]{10}$/.test(label)) return set;
  const sets = await Array.fromAsync(listAll<ReleaseSet>(client, RELEASE_SETS, { namespace }));
  return sets.find((candidate) => setLabel(candidate.metadata.name) === label);
}

export function requestSetSync(
  client: KubeClient,
  key: Parameters<typeof setPath>[0],
  body: { fetch?: boolean; retry?: boolean },
): Promise<ReleaseSet> {
  return client.raw<ReleaseSet>({ method: "POST", path: `${setPath(key)}/sync`, body });
}
