/**
 * Checks before a switch that Convoy has permission to patch a Release's objects. It tests only the objects whose drift
 * was estimated without a dry run. For the others, the dry run has proved the permission.
 * @module
 */
import { mapLimit } from "../../shared/base/runtime/mod.ts";
import { impersonation } from "../../shared/cluster/apply/mod.ts";
import { ignoreNotFound } from "../../shared/kube/client/mod.ts";
import { tryOnCluster } from "../commands/common/preview/preview_request.ts";
import type { ApiConnection } from "../common/connect.ts";
import type { Member } from "./units.ts";

/**
 * Whether a Release may patch the objects whose drift was estimated without a dry run. The stored estimate remains for
 * minutes after the permission is granted, so this tests the permission with an empty dry-run patch of each object.
 * Returns false if the cluster does not answer.
 */
export async function mayPatchObjects(api: ApiConnection, { release, inventory }: Member): Promise<boolean> {
  const estimated = inventory?.inventory?.filter(({ drift }) => drift?.estimated) ?? [];
  if (estimated.length === 0) return true;
  const failure = await tryOnCluster(api, release, async (cluster, signal) => {
    const options = { ...impersonation(release), dryRun: true, signal };
    await mapLimit(estimated, async (entry) => {
      const resource = await cluster.resourceFor({ group: entry.group, kind: entry.kind });
      if (resource) await ignoreNotFound(cluster.client.patch(resource, entry, { type: "merge", body: {} }, options));
    });
    return undefined;
  });
  return failure === undefined;
}
