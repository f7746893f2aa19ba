/** Reads container logs. The caller must have checked that the Pod belongs to the Release. @module */
import { type LogQuery, MAX_LOG_LINE_BYTES, TRUNCATION_MARKER } from "../../api/live/mod.ts";
import type { KubeClient } from "../../kube/client/mod.ts";
import { PODS } from "../health/mod.ts";

const NEWLINE = 10;

/** Opens `pods/log`, and passes on only the known options. @throws StatusError, TransportError */
export function openLog(client: KubeClient, log: LogQuery, signal?: AbortSignal): Promise<AsyncIterable<string>> {
  const { namespace, pod, container, follow, previous, timestamps, tailLines, sinceSeconds, sinceTime, limitBytes } =
    log;
  const query = { container, follow, previous, timestamps, tailLines, sinceSeconds, sinceTime, limitBytes };
  return client.stream!(PODS, { namespace, name: pod }, { subresource: "log", query, ...(signal && { signal }) });
}

/** Encodes a log as UTF-8, and replaces the rest of a line after `maxBytes` with a marker. It buffers nothing. */
export async function* truncateLines(
  chunks: AsyncIterable<string>,
  maxBytes = MAX_LOG_LINE_BYTES,
): AsyncIterable<Uint8Array> {
  const encoder = new TextEncoder();
  /** The length of the current line in the earlier chunks. */
  let length = 0;
  for await (const chunk of chunks) {
    const bytes = encoder.encode(chunk);
    /** The start of the bytes that are neither sent nor dropped yet. */
    let pending = 0;
    for (let start = 0; start < bytes.length;) {
      const newline = bytes.indexOf(NEWLINE, start);
      const end = newline < 0 ? bytes.length : newline;
      if (length + end - start > maxBytes) {
        if (length <= maxBytes) {
          let cut = start + maxBytes - length;
          while (isContinuationByte(bytes[cut]!)) cut--;
          if (cut > pending) yield bytes.subarray(pending, cut);
          yield encoder.encode(TRUNCATION_MARKER);
        }
        pending = end;
      }
      length = newline < 0 ? length + end - start : 0;
      start = end + 1;
    }
    if (pending < bytes.length) yield bytes.subarray(pending);
  }
}

function isContinuationByte(byte: number): boolean {
  return (byte & 0xc0) === 0x80;
}
