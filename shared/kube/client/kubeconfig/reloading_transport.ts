/** A transport that reconnects when its configuration files change. @module */
import { type Clock, type Logger, type Metrics, systemClock } from "../../../base/runtime/mod.ts";
import type { Transport } from "../contract.ts";
import { discardBody } from "../http/response.ts";

/** How long credential files are cached. They can be rotated while the process runs. */
export const FILE_CACHE_MS = 10_000;
/** Time for requests on a replaced transport to finish. Its watches then end, and their callers resume them. */
const DRAIN_MS = 60_000;

export interface ReloadOptions {
  clock?: Clock;
  /** Receives the results of reloads. */
  logger?: Logger;
  /** Receives the expiry of the client certificate. */
  metrics?: Metrics;
}

/**
 * Calls `reload` before a request if the last call was 10 seconds ago, and after a 401 or a connection error. If it
 * throws, the previous configuration stays active. Contents are compared, so it does not matter how a file was replaced.
 */
export function reloadingTransport<Config>(
  initial: Config,
  reload: () => Config,
  connect: (config: Config) => Transport,
  { clock = systemClock, logger, metrics }: ReloadOptions,
): Transport {
  const draining = new Map<Transport, () => void>();
  let current = open(initial);
  let loaded = JSON.stringify(initial);
  let checkedAt = clock.monotonic();
  let lastError = "";
  let closed = false;

  function open(config: Config): Transport {
    const transport = connect(config);
    if (transport.expiry?.type === "client certificate") {
      metrics?.gauge(
        "convoy_client_certificate_expiration_timestamp_seconds",
        "Expiry of the client certificate in --kubeconfig, in seconds since the Unix epoch",
      ).set(transport.expiry.notAfter / 1000);
    }
    return transport;
  }

  function closeDrained(transport: Transport): void {
    draining.get(transport)?.();
    draining.delete(transport);
    transport.close();
  }

  function refresh(): Transport {
    checkedAt = clock.monotonic();
    try {
      const config = reload();
      const previous = current;
      lastError = "";
      if (closed || JSON.stringify(config) === loaded) return current;
      current = open(config);
      loaded = JSON.stringify(config);
      draining.set(previous, clock.after(DRAIN_MS, () => closeDrained(previous)));
      logger?.info("Reloaded the kubeconfig", { server: current.server ?? "" });
    } catch (error) {
      if (String(error) !== lastError) logger?.error("Cannot reload the kubeconfig, keeping the previous one", error);
      lastError = String(error);
    }
    return current;
  }

  return {
    get server() {
      return current.server!;
    },
    async request(request) {
      const used = clock.monotonic() - checkedAt < FILE_CACHE_MS ? current : refresh();
      try {
        const response = await used.request(request);
        if (response.status !== 401 || refresh() === used) return response;
        await discardBody(response);
      } catch (error) {
        // A write is not repeated, because the server may have processed it.
        if (request.signal?.aborted || refresh() === used || request.method !== "GET") throw error;
      }
      return await current.request(request);
    },
    close() {
      closed = true;
      for (const transport of [current, ...draining.keys()]) closeDrained(transport);
    },
  };
}
