/** Finds a Release that may be on any Cluster. @module */
import { type Release, RELEASES } from "../api/mod.ts";
import { ignoreNotFound, type Informer, type KubeClient } from "../kube/client/mod.ts";
import type { Shard } from "../role/mod.ts";

/** Returns the cached Release with this `namespace/name`. A shard reads the Releases of other shards from the API. */
export async function getRelease(
  { releases, client, shard }: { releases: Informer<Release>; client: KubeClient; shard?: Shard },
  key: string,
  signal: AbortSignal,
): Promise<Release | undefined> {
  const cached = releases.get(key);
  const [, namespace, name] = /^([a-z0-9-]+)\/([a-z0-9][a-z0-9.-]*)$/.exec(key) ?? [];
  if (cached || !shard || !namespace || !name) return cached;
  return await ignoreNotFound(client.get<Release>(RELEASES, { namespace, name }, { signal }));
}
