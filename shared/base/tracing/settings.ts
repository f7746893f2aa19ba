/** Reads the standard `OTEL_*` variables that the SDK leaves to the application. @module */
import type { Environment } from "../net/mod.ts";

const PROTOCOLS = ["http/protobuf", "http/json"] as const;

export interface TracingSettings {
  /** The URL that receives the spans. */
  url: string;
  protocol: typeof PROTOCOLS[number];
  /** The share of traces to export, from 0 to 1. */
  ratio: number;
  batch: {
    scheduledDelayMillis: number;
    exportTimeoutMillis: number;
    maxQueueSize: number;
    maxExportBatchSize: number;
  };
}

/**
 * Returns the settings, or undefined if tracing is off.
 * @throws Error for an invalid or unsupported value. The message omits URLs, which can contain credentials.
 */
export function readTracingSettings(env: Environment): TracingSettings | undefined {
  const read = (name: string): string | undefined => env[name]?.trim() || undefined;
  const createError = (name: string, allowed: string): Error =>
    new Error(`${name} is ${JSON.stringify(read(name))}, but must be ${allowed}`);
  const readInteger = (name: string, fallback: number, min: number): number => {
    const value = Number(read(name) ?? fallback);
    if (Number.isInteger(value) && value >= min && value < 2 ** 31) return value;
    throw createError(name, `an integer from ${min} to ${2 ** 31 - 1}`);
  };

  const endpointName = selectName(env, "ENDPOINT");
  const endpoint = read(endpointName);
  const exporters = read("OTEL_TRACES_EXPORTER")?.toLowerCase().split(/\s*,\s*/);
  if (read("OTEL_SDK_DISABLED")?.toLowerCase() === "true" || exporters?.includes("none")) return undefined;
  if (!endpoint && !exporters) return undefined;
  if (exporters && !exporters.includes("otlp")) throw createError("OTEL_TRACES_EXPORTER", "otlp or none");

  const protocolName = selectName(env, "PROTOCOL");
  const protocol = PROTOCOLS.find((one) => one === (read(protocolName)?.toLowerCase() ?? "http/protobuf"));
  if (!protocol) throw createError(protocolName, `${PROTOCOLS.join(" or ")}; collectors accept those on port 4318`);
  const url = URL.parse(endpoint ?? "http://localhost:4318");
  if (!url || !["http:", "https:"].includes(url.protocol)) {
    throw new Error(`${endpointName} must be an http:// or https:// URL, such as http://collector:4318`);
  }
  if (!endpointName.includes("TRACES")) url.pathname = url.pathname.replace(/\/?$/, "/v1/traces");

  // A parent-based sampler equals its root sampler, because every process derives the decision from the trace ID.
  const sampler = read("OTEL_TRACES_SAMPLER")?.toLowerCase().replace(/^parentbased_/, "") ?? "always_on";
  if (!["always_on", "always_off", "traceidratio"].includes(sampler)) {
    throw createError("OTEL_TRACES_SAMPLER", "always_on, always_off or traceidratio, optionally after parentbased_");
  }
  if (sampler === "always_off") return undefined;
  const ratio = sampler === "traceidratio" ? Number(read("OTEL_TRACES_SAMPLER_ARG") ?? 1) : 1;
  if (!(ratio >= 0 && ratio <= 1)) throw createError("OTEL_TRACES_SAMPLER_ARG", "a number from 0 to 1");

  const batch = {
    scheduledDelayMillis: readInteger("OTEL_BSP_SCHEDULE_DELAY", 5_000, 0),
    exportTimeoutMillis: readInteger("OTEL_BSP_EXPORT_TIMEOUT", 30_000, 1),
    maxQueueSize: readInteger("OTEL_BSP_MAX_QUEUE_SIZE", 2048, 1),
    maxExportBatchSize: readInteger("OTEL_BSP_MAX_EXPORT_BATCH_SIZE", 512, 1),
  };
  return { url: url.href, protocol, ratio, batch };
}

/** Returns the name of the variable that sets an option of the exporter. */
export function selectName(env: Environment, option: string): string {
  const specific = `OTEL_EXPORTER_OTLP_TRACES_${option}`;
  return env[specific]?.trim() ? specific : `OTEL_EXPORTER_OTLP_${option}`;
}
