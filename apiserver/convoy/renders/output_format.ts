/** Negotiates the output format and streams large responses without blocking other requests. @module */
import { setImmediate } from "node:timers/promises";
import { badRequest, negotiateMediaType, type ReadContext, type ServerResponse } from "../../generic/mod.ts";
import { stringifyJson } from "../../../shared/base/json/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import { toYaml } from "../../../shared/base/yaml/mod.ts";

const MEDIA_TYPES = { json: "application/json", yaml: "application/yaml", text: "text/plain" } as const;

export type OutputFormat = keyof typeof MEDIA_TYPES;

/** Selects a format by `?output=`, then by `Accept`, defaulting to the first one. @throws StatusError 400 or 406 */
export function negotiateFormat<F extends OutputFormat>(
  { query, accept }: Pick<ReadContext, "query" | "accept">,
  offered: readonly [F, ...F[]],
): F {
  const requested = query.get("output");
  if (requested === null) {
    const [first, ...rest] = offered;
    const type = negotiateMediaType(accept, [MEDIA_TYPES[first], ...rest.map((f) => MEDIA_TYPES[f])]);
    return offered.find((f) => MEDIA_TYPES[f] === type)!;
  }
  const found = offered.find((f) => f === requested);
  if (!found) throw badRequest(`output: ${JSON.stringify(requested)} is not one of ${offered.join(", ")}`);
  return found;
}

const CHUNK_CHARS = 64 * 1024;
/** Serialization yields to the event loop after running for this long. */
const YIELD_AFTER_MS = 5;

/** Builds a response that is serialized while it is sent, so that only one chunk is in memory at a time. */
export async function streamResponse(format: OutputFormat, parts: Iterable<string>): Promise<ServerResponse> {
  const headers = { "content-type": format === "text" ? `${MEDIA_TYPES.text}; charset=utf-8` : MEDIA_TYPES[format] };
  const chunks = toChunks(parts);
  const first = await chunks.next();
  // A response that fits in one chunk is sent as a string, so that it has a Content-Length.
  return first.done || first.value.length < CHUNK_CHARS
    ? { status: 200, headers, body: first.done ? "" : first.value }
    : { status: 200, headers, body: prepend(first.value, chunks), finite: true };
}

async function* toChunks(parts: Iterable<string>): AsyncGenerator<string, undefined> {
  let chunk = "";
  let since = performance.now();
  for (const part of parts) {
    chunk += part;
    if (performance.now() - since > YIELD_AFTER_MS) {
      await setImmediate();
      since = performance.now();
    }
    if (chunk.length < CHUNK_CHARS) continue;
    yield chunk;
    chunk = "";
  }
  if (chunk !== "") yield chunk;
}

async function* prepend(first: string, rest: AsyncIterable<string>): AsyncGenerator<string> {
  yield first;
  yield* rest;
}

/** Responds with the rendered objects. `metadata` becomes the List's metadata in JSON output. */
export function respondWithRender(
  objects: readonly Unstructured[],
  format: "json" | "yaml",
  metadata: object = {},
): Promise<ServerResponse> {
  return streamResponse(format, format === "json" ? serializeList(objects, metadata) : serializeDocuments(objects));
}

function* serializeList(objects: readonly Unstructured[], metadata: object): Generator<string> {
  let prefix = `{"apiVersion":"v1","kind":"List","metadata":${stringifyJson(metadata)},"items":[`;
  for (const object of objects) {
    yield prefix + stringifyJson(object);
    prefix = ",";
  }
  yield objects.length > 0 ? "]}\n" : `${prefix}]}\n`;
}

function* serializeDocuments(objects: readonly Unstructured[]): Generator<string> {
  let prefix = "";
  for (const object of objects) {
    yield prefix + toYaml(object);
    prefix = "---\n";
  }
}
