/** The subresources of a Release that the `inspect` role serves: `objects`, `log`, and `diff` with live values. @module */
import { clusterBucket, clusterKey, GROUP, type Release, VERSION } from "../../../shared/api/mod.ts";
import { type Clock, sleep } from "../../../shared/base/runtime/mod.ts";
import { createKubeClient, failure, StatusError } from "../../../shared/kube/client/mod.ts";
import type { InspectRequest } from "../../../shared/role/mod.ts";
import {
  type ApiHandler,
  inProcessTransport,
  isTrue,
  type ReadContext,
  type ReadHandler,
  type ServerResponse,
  StreamInterrupted,
} from "../../generic/mod.ts";
import { LOOPBACK_USER } from "../../serving/mod.ts";
import { negotiateFormat } from "../renders/output_format.ts";
import { ensureInspectKeys } from "./ensure_keys.ts";
import { forward, type ForwardedResponse, type ForwardOptions } from "./forward.ts";

/** The interval at which the credentials and the permission for an open log are checked. */
const RECHECK_MS = 5_000;
/** kube-apiserver does not pass on the user's token. Ending the log makes the client present it again. */
const PROXIED_LOG_MS = 600_000;
const HEADERS = { "x-content-type-options": "nosniff", "cache-control": "no-store" };

interface LiveOptions extends Omit<ForwardOptions, "ensureKeys"> {
  /** Returns the handler for the server's own requests. It is not called until the first request. */
  api(): ApiHandler;
  systemNamespace: string;
  isAggregated: boolean;
}

/** Adds the subresources to those that the API server computes itself. */
export function withLiveReads(
  reads: Readonly<Record<string, ReadHandler>>,
  { api, systemNamespace, isAggregated, ...options }: LiveOptions,
): Record<string, ReadHandler> {
  const forwarding: ForwardOptions = {
    ...options,
    ensureKeys: () => ensureInspectKeys(createKubeClient(inProcessTransport(api(), LOOPBACK_USER)), systemNamespace),
  };
  const diff = reads["diff"]!;
  return {
    ...reads,
    objects: {
      kind: { group: GROUP, version: VERSION, kind: "ReleaseObjects" },
      run: (ctx) => readDocument(forwarding, ctx, "objects"),
    },
    diff: {
      ...diff,
      async run(ctx) {
        if (!isTrue(ctx.query.get("values"))) return await diff.run(ctx);
        await ctx.authorize("objects");
        ctx.query.set("output", negotiateFormat(ctx, ["json", "yaml", "text"]));
        return await readDocument(forwarding, ctx, "diff");
      },
    },
    log: {
      kind: { group: GROUP, version: VERSION, kind: "Release" },
      async run(ctx) {
        const { abort, body } = await open(forwarding, ctx, "log");
        recheck(ctx, options.clock, isAggregated ? PROXIED_LOG_MS : Infinity, abort.signal)
          .catch((reason) => abort.abort(reason));
        const headers = { ...HEADERS, "content-type": "text/plain; charset=utf-8" };
        return { status: 200, headers, body: relayLog(body, abort), abortsOnShutdown: true };
      },
    },
  };
}

/** Forwards a request. The caller must use `abort` when it has finished with the response. */
async function open(
  forwarding: ForwardOptions,
  { object, query, signal }: ReadContext,
  subresource: InspectRequest["subresource"],
): Promise<ForwardedResponse & { abort: AbortController }> {
  const release = object as unknown as Release;
  const { namespace = "", name } = release.metadata;
  const abort = new AbortController();
  if (signal?.aborted) abort.abort();
  signal?.addEventListener("abort", () => abort.abort(), { signal: abort.signal });
  const forwarded = new URLSearchParams([...query].filter(([key]) => key !== "pretty" && key !== "timeout"));
  const request = { namespace, name, subresource, query: forwarded, signal: abort.signal };
  try {
    return { ...await forward(forwarding, request, clusterBucket(clusterKey(release))), abort };
  } catch (error) {
    const reported = abort.signal.aborted ? failure(499, "", "the client disconnected") : error;
    abort.abort();
    throw reported;
  }
}

/** Receives the complete response before it responds, so that an interruption becomes an error with a message. */
async function readDocument(
  forwarding: ForwardOptions,
  ctx: ReadContext,
  subresource: InspectRequest["subresource"],
): Promise<ServerResponse> {
  const { abort, body, contentType } = await open(forwarding, ctx, subresource);
  try {
    const chunks = await Array.fromAsync(body);
    return { status: 200, headers: { ...HEADERS, "content-type": contentType }, body: chunks.join("") };
  } catch (error) {
    if (error instanceof StatusError && !abort.signal.aborted && error.code >= 500) throw error;
    throw failure(
      503,
      "ServiceUnavailable",
      "Convoy's inspect role, which reads live objects, did not complete its response; try again",
    );
  } finally {
    abort.abort();
  }
}

/** Rejects when the user may no longer read the log, after `maxMs`, or when the signal aborts. */
async function recheck(ctx: ReadContext, clock: Clock, maxMs: number, signal: AbortSignal): Promise<never> {
  const deadline = clock.monotonic() + maxMs;
  while (clock.monotonic() < deadline) {
    await sleep(clock, RECHECK_MS, signal);
    await ctx.authorize("log");
  }
  throw new Error("The log has reached its maximum duration");
}

async function* relayLog(body: AsyncIterable<string>, abort: AbortController): AsyncIterable<string> {
  try {
    for await (const chunk of body) {
      abort.signal.throwIfAborted();
      yield chunk;
    }
    abort.signal.throwIfAborted();
  } catch (cause) {
    throw new StreamInterrupted("The log was interrupted before its end", { cause });
  } finally {
    abort.abort();
  }
}
