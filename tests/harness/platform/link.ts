/** The network between Convoy's processes and one API server, with its faults. @module */
import { type Clock, sleep } from "../../../shared/base/runtime/mod.ts";
import {
  type Transport,
  TransportError,
  type TransportRequest,
  type TransportResponse,
} from "../../../shared/kube/client/mod.ts";

/** The responses of proxies such as Traefik and nginx. */
const PAGES = {
  "404": "404 page not found\n",
  "502": "<html><head><title>502 Bad Gateway</title></head></html>",
  "503": "no available server\n",
} as const;

/**
 * - `down`: connections are refused.
 * - `slow`: each request takes 700 ms.
 * - `404`, `502`, `503`: a proxy responds to every request, and ends the watches.
 * - `flaky`: a proxy responds with 404 to every second request, and the watches continue.
 */
export const LINK_FAULTS = ["down", "slow", "404", "502", "503", "flaky"] as const;
export type LinkFault = typeof LINK_FAULTS[number];

export class Link {
  #fault: LinkFault | undefined;
  #requests = 0;
  readonly #watches = new Set<AbortController>();

  constructor(private readonly clock: Clock, private readonly onActivity: () => void) {}

  setFault(fault: LinkFault | undefined): void {
    this.#fault = fault;
    if (!fault || fault === "slow" || fault === "flaky") return;
    for (const watch of this.#watches) watch.abort(new TransportError("Cannot reach the server: connection reset"));
    this.#watches.clear();
  }

  wrap(inner: Transport, process: { dead: boolean }): Transport {
    return {
      ...inner.server && { server: inner.server },
      close: () => inner.close(),
      request: async (request) => {
        this.onActivity();
        if (this.#fault === "slow") await sleep(this.clock, 700, request.signal);
        if (process.dead) throw new TransportError("The process was killed");
        const response = this.#intercept() ?? await this.#forward(inner, request).finally(this.onActivity);
        if (process.dead) throw new TransportError("The process was killed");
        return response;
      },
    };
  }

  #intercept(): TransportResponse | undefined {
    const fault = this.#fault;
    if (fault === "down") throw new TransportError("Cannot reach the server: connection refused");
    if (!fault || fault === "slow" || fault === "flaky" && this.#requests++ % 2 === 1) return undefined;
    const code = fault === "flaky" ? "404" : fault;
    return {
      status: Number(code),
      headers: { "content-type": code === "502" ? "text/html" : "text/plain; charset=utf-8" },
      text: async () => PAGES[code],
      async *lines() {
        yield PAGES[code];
      },
    };
  }

  async #forward(inner: Transport, request: TransportRequest): Promise<TransportResponse> {
    if (!/[?&]watch=/.test(request.path)) return await inner.request(request);
    const watch = new AbortController();
    const watches = this.#watches.add(watch);
    const { onActivity } = this;
    const signal = AbortSignal.any([watch.signal, request.signal ?? []].flat());
    const response = await inner.request({ ...request, signal });
    async function* lines(): AsyncIterable<string> {
      try {
        for await (const line of response.lines()) {
          onActivity();
          yield line;
        }
      } finally {
        watches.delete(watch);
      }
    }
    return { status: response.status, headers: response.headers, text: () => response.text(), lines };
  }
}
