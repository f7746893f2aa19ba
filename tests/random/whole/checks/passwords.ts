/** Checks that a chart's generated value never changes while its Secret exists. @module */
import { type Secret, SECRETS } from "../../../../shared/api/mod.ts";
import { followResource } from "../model/cluster_reader.ts";
import { TARGET_NAMESPACE } from "../model/fixtures.ts";
import type { World } from "../world.ts";

export async function watchPasswords(world: World, signal: AbortSignal): Promise<void> {
  if (!world.has("password")) return;
  for (const [cluster, { client }] of Object.entries(world.platform.clusters)) {
    const known = new Map<string | undefined, string | undefined>();
    await followResource<Secret>(client, SECRETS, { namespace: TARGET_NAMESPACE, signal }, ({ metadata, data }) => {
      const earlier = known.get(metadata.uid);
      known.set(metadata.uid, data?.["generated"]);
      if (earlier === undefined) return;
      if (earlier === data?.["generated"]) return world.count("generated passwords kept");
      world.report({ rule: "secret/generated", message: `The password in ${metadata.name} on ${cluster} has changed` });
    });
  }
}
