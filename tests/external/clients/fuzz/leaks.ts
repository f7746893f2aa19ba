/** Detects leaks of memory, watches, requests and file descriptors in the server. @module */
import type { Findings } from "./run.ts";
import type { FuzzTarget } from "./server.ts";

/** Maximum resident memory of the server, whose heap is limited to 512 MiB. */
const MAX_RSS_MIB = 900;
/** Allowed heap growth per exchange, and allowed fluctuation overall. */
const GROWTH_PER_EXCHANGE_MIB = 1 / 1024;
const SLACK_MIB = 12;

/** Describes excessive memory growth, if any. Samples are `batch` exchanges apart, and the first ones are warm-up. */
export function findMemoryGrowth({ held, memory }: Findings, batch: number): string | undefined {
  const warm = Math.min(3, held.length - 1);
  const grown = held.at(-1)! - Math.max(...held.slice(0, warm + 1));
  const allowed = (held.length - 1 - warm) * batch * GROWTH_PER_EXCHANGE_MIB + SLACK_MIB;
  if (grown > allowed) {
    return `the live heap grew by ${grown.toFixed(1)} MiB after warm-up, but the limit is ${allowed.toFixed(1)} MiB`;
  }
  const peak = Math.max(0, ...memory);
  return peak > MAX_RSS_MIB ? `the process used ${peak} MiB, but the limit is ${MAX_RSS_MIB} MiB` : undefined;
}

/** Waits for the server to release the resources of disconnected clients. @throws Error that lists the leaks. */
export async function checkLeaks(
  server: FuzzTarget,
  filesBefore: number | undefined,
  timeoutMs: number,
): Promise<void> {
  const findLeaks = async () => {
    const found: string[] = [];
    const metrics = await server.text("/metrics");
    for (const name of ["convoy_apiserver_watches", "convoy_apiserver_requests_in_flight"]) {
      for (const [line, value] of metrics.matchAll(new RegExp(`^${name}(?:\\{.*\\})? (\\S+)$`, "gm"))) {
        if (Number(value) !== 0) found.push(line);
      }
    }
    const files = await server.files();
    // Allow for this client's connection and for files that the storage opens temporarily.
    if (files !== undefined && files > filesBefore! + 8) found.push(`${files} files are open, ${filesBefore} before`);
    return found;
  };
  let found = await findLeaks();
  for (const end = Date.now() + timeoutMs; found.length > 0 && Date.now() < end; found = await findLeaks()) {
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
  if (found.length > 0) {
    throw new Error(`The server still holds resources after all clients disconnected: ${found.join("; ")}`);
  }
}
