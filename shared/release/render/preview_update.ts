/** Dry-runs the write of a ReleaseSet to one of its Releases. @module */
import { API_VERSION, type Release, RELEASE_SET, RELEASES, SET_ITEM } from "../../api/mod.ts";
import type { ReleaseContent } from "../../api/releaseset/mod.ts";
import { keyOf, type KubeClient } from "../../kube/client/mod.ts";

/** The field manager of the ReleaseSet controller. A dry run as that manager preserves and removes the same fields. */
const SET_MANAGER = "convoy-releaseset";

/** Returns the Release as it would be stored, with its defaults and with the fields that users have set on it. */
export async function previewUpdate(
  { client }: { client: KubeClient },
  current: Pick<Release, "metadata" | "status">,
  { labels, annotations, spec }: ReleaseContent,
  signal: AbortSignal,
): Promise<Release> {
  const { name, namespace = "", uid, labels: { [RELEASE_SET]: set = "", [SET_ITEM]: item } = {} } = current.metadata;
  const own = { [RELEASE_SET]: set, ...item !== undefined && { [SET_ITEM]: item } };
  const metadata = { name, namespace, ...uid && { uid }, labels: { ...labels, ...own }, annotations };
  const body = { apiVersion: API_VERSION, kind: RELEASES.kind, metadata, spec };
  const options = { fieldManager: SET_MANAGER, force: true, dryRun: true, signal };
  const next = await client.apply<Release>(RELEASES, body, options);
  // The renderer caches by UID, and each dry run of a creation generates another one.
  return { ...next, metadata: { ...next.metadata, uid: uid ?? keyOf(next) }, status: current.status ?? {} };
}
