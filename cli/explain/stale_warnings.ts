/** Reads which results of a Release are stale from the warnings of the API server. @module */
import type { Staleness } from "../../shared/api/state/mod.ts";

export function parseStaleWarnings(warnings: readonly string[]): Staleness {
  return Object.fromEntries(warnings.flatMap((warning) => {
    const match = /^(\w+) is stale: (.*)/.exec(warning);
    return match ? [[match[1]!, match[2]!] as const] : [];
  }));
}
