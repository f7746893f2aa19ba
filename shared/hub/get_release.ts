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
  if (cached || !shard) return cached;
  const parsed = parseReleaseKey(key);
  return parsed && await ignoreNotFound(client.get<Release>(RELEASES, parsed, { signal }));
}

/** Returns undefined unless the text is a `namespace/name`. It can come from an annotation that anyone may have written. */
export function parseReleaseKey(key: string): { namespace: string; name: string } | undefined {
  const [, namespace, name] = /^([a-z0-9-]+)\/([a-z0-9][a-z0-9.-]*)$/.exec(key) ?? [];
  return namespace && name ? { namespace, name } : undefined;
}
