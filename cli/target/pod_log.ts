import { parseErrorResponse, type Transport, TransportError } from "../../shared/kube/client/mod.ts";
import type { EntryKey } from "../../shared/status/inventory/mod.ts";

const HEADERS_TIMEOUT_MS = 60_000;
const MAX_LINE_MIB = 16;

/**
 * Yields the lines of a container's log.
 * @param query the fields of PodLogOptions
 * @throws StatusError, TransportError
 */
export async function* readPodLog(
  transport: Transport,
  { namespace, name }: EntryKey,
  query: Record<string, string>,
): AsyncIterable<string> {
  const path = `/api/v1/namespaces/${encodeURIComponent(namespace)}/pods/${encodeURIComponent(name)}/log`;
  const abort = new AbortController();
  const fail = (cause: string): Error => new TransportError(cause);
  const limit = { max: MAX_LINE_MIB * 2 ** 20, error: () => fail(`a line exceeds the limit of ${MAX_LINE_MIB} MiB`) };
  const timer = setTimeout(() => abort.abort(fail("the cluster did not respond")), HEADERS_TIMEOUT_MS);
  const response = await transport.request({
    method: "GET",
    path: `${path}?${new URLSearchParams(query)}`,
    headers: { accept: "application/json, */*", "user-agent": "convoy-cli" },
    signal: abort.signal,
  }).finally(() => clearTimeout(timer));
  if (response.status !== 200) throw parseErrorResponse(response.status, await response.text(limit), `GET ${path}`);
  yield* response.lines(limit, { keepEmpty: true });
}
