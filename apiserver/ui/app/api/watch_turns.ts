/** Shares a browser's six HTTP/1.1 connections between the watches of all tabs. @module */
import { settings } from "./session.ts";

/** The duration of a watch that takes turns. */
export const TURN_SECONDS = 2;
/** One Web Lock for each connection that watches may use. The other two remain for logs and short requests. */
const SLOTS = ["watch 1", "watch 2", "watch 3", "watch 4"];

/** The loopback server uses WebSockets, which do not count. */
export function hasFewConnections(): boolean {
  const [page] = performance.getEntriesByType("navigation") as PerformanceNavigationTiming[];
  return !settings.loopback && page?.nextHopProtocol.startsWith("http/1") === true;
}

/** Runs `watch` in the first slot that becomes free, unless the signal aborts before that. */
export async function takeTurn(signal: AbortSignal, watch: () => Promise<void>): Promise<void> {
  // An insecure context has no locks.
  if (!navigator.locks) return await watch();
  const granted = new AbortController();
  const options = { signal: AbortSignal.any([signal, granted.signal]) };
  let running: Promise<void> | undefined;
  await Promise.allSettled(SLOTS.map((slot) =>
    navigator.locks.request(slot, options, () => {
      if (running) return;
      granted.abort();
      running = watch();
      return running;
    })
  ));
  // The browser denies locks if the site may not store data.
  await (running ?? (signal.aborted ? undefined : watch()));
}
