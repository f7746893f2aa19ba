/** Serves subresources that are computed on request, such as `releases/NAME/render`. @module */
import { authorize } from "../authorize.ts";
import type { Authorizer, ServerRequest, ServerResponse } from "../contract.ts";
import { methodNotAllowed, unknownPath } from "../errors.ts";
import { getStored } from "./read.ts";
import type { ServedResource } from "../registry.ts";
import type { RequestInfo } from "../request_info.ts";
import type { Storage } from "../../storage/mod.ts";
import { parseStored } from "../stored.ts";

/** Handles a GET or HEAD of a computed subresource. @throws StatusError 404 if the parent object does not exist. */
export async function readComputedSubresource(
  { storage, authorizer }: { storage: Storage; authorizer: Authorizer | undefined },
  served: ServedResource,
  namespace: string,
  info: RequestInfo,
  request: ServerRequest,
): Promise<ServerResponse> {
  if (request.method !== "GET" && request.method !== "HEAD") throw methodNotAllowed();
  if (info.extra.length > 0) throw unknownPath();
  const stored = await getStored(storage, served, namespace, info.name);
  // The body of a HEAD response is never read, so its producer must be stopped.
  const head = request.method === "HEAD" ? new AbortController() : undefined;
  const response = await served.kind.def.reads![info.subresource]!.run({
    object: parseStored(served.kind, served.version, stored.value, stored.revision),
    user: request.user,
    query: info.query,
    accept: request.headers["accept"],
    signal: head ? AbortSignal.any([head.signal, request.signal ?? []].flat()) : request.signal,
    async authorize(subresource) {
      await authorize(authorizer, await request.reauthenticate?.() ?? request.user, { ...info, subresource });
    },
  });
  head?.abort();
  return head ? { ...response, body: "" } : response;
}
