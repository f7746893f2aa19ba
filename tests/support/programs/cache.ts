/** Locates the cache of the programs that tests install or build. @module */
import { join } from "node:path";

/** Returns the cache directory: `$CONVOY_CACHE`, or `~/.cache/convoy` by default. */
export function cacheDir(): string {
  return Deno.env.get("CONVOY_CACHE") ?? join(Deno.env.get("HOME") ?? "/tmp", ".cache", "convoy");
}
