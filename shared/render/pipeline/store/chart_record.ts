/**
 * Stores a chart's masked values and notes in an annotation of its Render. They can change without changing an object,
 * so the record can be replaced, and starts with the digest of the inputs that it describes.
 * @module
 */
import { Buffer } from "node:buffer";
import { brotliCompressSync, brotliDecompressSync, constants } from "node:zlib";
import { type Render, RENDERS } from "../../../api/mod.ts";
import { parseJson, stringifyJson } from "../../../base/json/mod.ts";
import { ignoreNotFound, type KubeClient } from "../../../kube/client/mod.ts";
import type { ChartInfo } from "../../../masking/mod.ts";

export const CHART_RECORD = "convoy.kumodo.io/chart-values";
/** With the hidden spans, this stays within the 256 KiB for an object's annotations. */
export const MAX_CHART_RECORD_LENGTH = 120 * 1024;
const MAX_JSON_BYTES = 16 * 2 ** 20;

interface RenderKey {
  namespace: string;
  name: string;
}

/** @param source the value of `status.renders[].inputs.source` */
export function encodeChartRecord(source: string, info: ChartInfo): string {
  const json = Buffer.from(stringifyJson(info));
  const params = { [constants.BROTLI_PARAM_QUALITY]: 6, [constants.BROTLI_PARAM_LGWIN]: 18 };
  const data = json.length > MAX_JSON_BYTES ? "" : brotliCompressSync(json, { params }).toString("base64");
  return `${source} ${data.length > MAX_CHART_RECORD_LENGTH ? "" : data}`;
}

/** Returns `Missing` also for a record that is damaged or describes other inputs. */
export async function readChartRecord(
  client: KubeClient,
  key: RenderKey,
  release: string,
  source: string | undefined,
): Promise<ChartInfo | "Missing" | "TooLarge"> {
  const render = await ignoreNotFound(client.get<Render>(RENDERS, key));
  const [digest, data] = render?.metadata.annotations?.[CHART_RECORD]?.split(" ") ?? [];
  if (data === undefined || digest !== source || render?.spec.release !== release) return "Missing";
  if (data === "") return "TooLarge";
  try {
    const json = brotliDecompressSync(Buffer.from(data, "base64"), { maxOutputLength: MAX_JSON_BYTES });
    return parseJson(json.toString()) as unknown as ChartInfo;
  } catch {
    return "Missing";
  }
}

/** Replaces the record of a stored Render, unless the new one describes other inputs than `source`. */
export async function replaceChartRecord(
  client: KubeClient,
  key: RenderKey,
  source: string,
  record: string,
): Promise<void> {
  if (!record.startsWith(`${source} `)) return;
  const render = await ignoreNotFound(client.get<Render>(RENDERS, key));
  if (!render || render.metadata.annotations?.[CHART_RECORD] === record) return;
  await client.patch(RENDERS, key, { type: "merge", body: { metadata: { annotations: { [CHART_RECORD]: record } } } });
}
