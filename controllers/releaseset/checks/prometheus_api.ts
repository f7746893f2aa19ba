/** Sends queries to the HTTP API of Prometheus, and validates the responses. @module */
import * as z from "zod";
import { canonicalJson } from "../../../shared/base/json/mod.ts";
import { CheckError } from "./probe.ts";

export const MAX_RESPONSE_BYTES = 8 * 2 ** 20;
export const MAX_RESPONSE_VALUES = 1_000_000;
const MAX_SERIES = 1000;
/** If `time()` is further than this from a response's timestamp, the default offset of VictoriaMetrics is assumed. */
const MAX_OFFSET_MS = 86_400_000;
const DEFAULT_OFFSET_MS = 30_000;

/** Returns the parsed body of a successful GET request. `path` starts with `/api/v1`. @throws CheckError */
export type PrometheusGet = (path: string, parameters: URLSearchParams, signal: AbortSignal) => Promise<unknown>;

/** The times are in ms since the epoch, and both are included. */
export interface Range {
  from: number;
  to: number;
  stepMs: number;
}

const responseSchema = z.object({
  status: z.literal("success"),
  data: z.object({
    resultType: z.literal("matrix"),
    result: z.array(z.object({
      metric: z.record(z.string(), z.string()),
      values: z.array(z.tuple([z.number(), z.string()])),
      histograms: z.never().optional(),
    })),
  }),
  warnings: z.array(z.string()).nullish(),
  isPartial: z.boolean().optional(),
});

const instantSchema = z.object({
  data: z.object({ result: z.tuple([z.object({ value: z.tuple([z.number().positive(), z.string()]) })]) }),
});

/** Times on the server's clock, in ms since the epoch. */
export interface ServerTime {
  now: number;
  /** The last time for which the server returns real values. */
  readableUntil: number;
}

/**
 * Reads the server's clock. Prometheus evaluates a query without `time` at the current time. VictoriaMetrics evaluates it
 * `-search.latencyOffset` earlier, and in a range query it drops the later points or overwrites them with older ones.
 */
export async function queryTime(get: PrometheusGet, signal: AbortSignal): Promise<ServerTime> {
  const { data: response } = instantSchema.safeParse(
    await get("/api/v1/query", new URLSearchParams({ query: "vector(time())" }), signal),
  );
  if (!response) throw new CheckError("The response is not a Prometheus result: check the address");
  const [stamped = 0, evaluated = 0] = response.data.result[0].value.map((time) => Math.round(Number(time) * 1000));
  // VictoriaMetrics rounds the timestamp down to a second, but not the value.
  const offsetMs = Math.ceil((stamped - evaluated) / 1000) * 1000;
  return offsetMs >= 0 && offsetMs <= MAX_OFFSET_MS
    ? { now: evaluated + offsetMs, readableUntil: evaluated }
    : { now: stamped, readableUntil: stamped - DEFAULT_OFFSET_MS };
}

/** Returns the values of each series by time. Samples at other times than the requested ones are dropped. */
export async function queryRange(
  get: PrometheusGet,
  query: string,
  { from, to, stepMs }: Range,
  signal: AbortSignal,
): Promise<Map<string, Map<number, number>>> {
  const parameters = { query, start: String(from / 1000), end: String(to / 1000), step: String(stepMs / 1000) };
  const { data: response } = responseSchema.safeParse(
    await get("/api/v1/query_range", new URLSearchParams(parameters), signal),
  );
  if (!response) {
    throw new CheckError("The response is not a Prometheus result with numbers: check the address and the query");
  }
  // Thanos and remote reads report an unavailable store only as a warning. Those that start with PromQL are advice.
  if (response.isPartial || response.warnings?.some((warning) => !warning.startsWith("PromQL "))) {
    throw new CheckError("Prometheus warns that the result may be incomplete: run the query to see the warning");
  }
  if (response.data.result.length > MAX_SERIES) {
    throw new CheckError(`The query returns more than ${MAX_SERIES} series: aggregate them, for example with max()`);
  }
  const series = new Map<string, Map<number, number>>();
  for (const { metric, values } of response.data.result) {
    const samples = values.map(([seconds, text]) => [Math.round(seconds * 1000), parseValue(text)] as const)
      .filter(([time]) => time >= from && time <= to && (time - from) % stepMs === 0);
    const labels = canonicalJson(metric);
    if (series.has(labels)) throw new CheckError("The response has two series with the same labels: correct the query");
    series.set(labels, new Map(samples));
  }
  return series;
}

function parseValue(text: string): number {
  return text.trim() === "" ? NaN : Number(text.replace("Inf", "Infinity"));
}

/** Returns the fix for a status code with which Prometheus rejects a query, if it is one. */
export function describeQueryError(status: number): string | undefined {
  if (status !== 400 && status !== 422) return undefined;
  return `Prometheus rejected the query with status ${status}: run it in Prometheus to see the cause, and correct it`;
}
