/** Lists what the sync request of a ReleaseSet fetches, including the images that its Releases follow. @module */
import {
  listSetFetches,
  pendingSetFetch,
  type Release,
  type ReleaseSet,
  requestedImage,
  type SetFetch,
} from "../../api/mod.ts";

/** With `commits: Follow`, the set's status lists no image, so they are read from its Releases. */
export function listFetchesWithImages(set: ReleaseSet, listMembers: () => readonly Release[]): SetFetch[] {
  if (set.spec.strategy.commits !== "Follow" || !pendingSetFetch(set)) return listSetFetches(set, listMembers);
  const members = listMembers();
  const images = members.flatMap(({ spec: { source: { namespace }, images = [] } }) =>
    images.map(requestedImage).map(({ kind, registry, name, reference }) => (
      { kind, namespace, name: registry, artifact: name, reference }
    ))
  );
  return listSetFetches({ ...set, status: { ...set.status, sources: images } }, () => members);
}
