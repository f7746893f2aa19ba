/**
 * Ties writes to the term of the elected role that sends them. Clients and target connections are shared between roles,
 * so the term follows the asynchronous call chain instead of being an argument.
 * @module
 */
import { AsyncLocalStorage } from "node:async_hooks";
import type { Transport } from "../client/mod.ts";

/** The request header that carries a {@link FencingToken}. */
export const FENCING_HEADER = "convoy-leader";

/** States for which holder of which role a write is sent. */
export interface FencingToken {
  /** The Lease, as `namespace/name`. */
  lease: string;
  role: string;
  identity: string;
  /** When the term ends unless it is renewed, in ms on the holder's clock. */
  deadline: number;
}

/** The period in which a process holds a role without interruption. */
export interface Term {
  /** Aborts when another process may hold the role. A shutdown does not abort it until the role has returned. */
  readonly ended: AbortSignal;
  getToken(): FencingToken;
  /** Aborts `ended` if the deadline has passed. After a pause of the process, other code runs before the timers do. */
  endIfExpired(): void;
}

const current = new AsyncLocalStorage<Term | undefined>();

/** Runs `task` and everything that it starts in a term. Work that outlives a term must start with `undefined`. */
export function runInTerm<T>(term: Term | undefined, task: () => T): T {
  return current.run(term, task);
}

export function formatFencingToken({ lease, role, deadline, identity }: FencingToken): string {
  return `${lease} ${role} ${Math.ceil(deadline)} ${encodeURIComponent(identity)}`;
}

/** Returns undefined if the text is not from {@link formatFencingToken}. */
export function parseFencingToken(text: string): FencingToken | undefined {
  const [, lease, role, deadline, identity] = /^(\S+) (\S+) (\d+) (\S+)$/.exec(text) ?? [];
  try {
    return identity
      ? { lease: lease!, role: role!, deadline: Number(deadline), identity: decodeURIComponent(identity) }
      : undefined;
  } catch {
    return undefined;
  }
}

/**
 * Wraps a transport so that the end of the caller's term cancels its writes, whether or not they have a signal. Reads
 * are not tied to a term, because shared watches outlive the role that starts them.
 *
 * @param sendsToken whether writes carry the {@link FENCING_HEADER}, which only Convoy's API server checks
 */
export function fencedTransport(transport: Transport, { sendsToken = false } = {}): Transport {
  return {
    get server() {
      return transport.server!;
    },
    ...(transport.expiry && { expiry: transport.expiry }),
    async request(request) {
      const term = current.getStore();
      term?.endIfExpired();
      if (!term || request.method === "GET") return await transport.request(request);
      const sources = [request.signal ?? [], term.ended].flat();
      for (const source of sources) source.throwIfAborted();
      // AbortSignal.any would leave an entry in the term's signal for every write.
      const abort = new AbortController();
      const { signal } = abort;
      const onAbort = (event: Event) => abort.abort((event.target as AbortSignal).reason);
      request.signal?.addEventListener("abort", onAbort, { once: true });
      term.ended.addEventListener("abort", onAbort, { once: true });
      const headers = {
        ...request.headers,
        ...(sendsToken && { [FENCING_HEADER]: formatFencingToken(term.getToken()) }),
      };
      return await transport.request({ ...request, headers, signal, beforeSend: () => term.endIfExpired() })
        .finally(() => sources.forEach((source) => source.removeEventListener("abort", onAbort)));
    },
    close: () => transport.close(),
  };
}
