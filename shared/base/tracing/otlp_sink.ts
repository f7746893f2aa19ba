/** Exports spans with the OpenTelemetry SDK. Import this module only dynamically. @module */
import { createHash, randomBytes } from "node:crypto";
import { hostname } from "node:os";
import { diag, DiagLogLevel, ROOT_CONTEXT, SpanStatusCode, trace, TraceFlags } from "@opentelemetry/api";
// @ts-types="./otlp_exporter.d.ts"
import { OTLPTraceExporter as JsonExporter } from "@opentelemetry/exporter-trace-otlp-http";
// @ts-types="./otlp_exporter.d.ts"
import { OTLPTraceExporter as ProtobufExporter } from "@opentelemetry/exporter-trace-otlp-proto";
import {
  defaultResource,
  detectResources,
  resourceAttributesEnvDetector,
  resourceFromAttributes,
  serviceInstanceIdDetector,
  serviceNameEnvDetector,
} from "@opentelemetry/resources";
import {
  BatchSpanProcessor,
  type SpanExporter,
  TraceIdRatioBasedSampler,
  TracerProvider,
} from "@opentelemetry/sdk-trace";
import { type Environment, LibraryAgent, proxyFromEnvironment } from "../net/mod.ts";
import type { Logger } from "../runtime/mod.ts";
import { readTextFileSync } from "../text/mod.ts";
import { selectName, type TracingSettings } from "./settings.ts";
import type { FinishedSpan } from "./span.ts";

export interface SpanSink {
  record(span: FinishedSpan): void;
  /** Exports the queued spans. It never rejects. */
  close(): Promise<void>;
}

/** The SDK itself reads the variables for headers, compression, the timeout and the resource. */
export function createOtlpSink(settings: TracingSettings, env: Environment, version: string, logger: Logger): SpanSink {
  const ignore = (): void => {};
  const warn = (warning: string): void => logger.info("The OpenTelemetry SDK reported a problem", { warning });
  diag.setLogger({ warn, error: ignore, info: ignore, debug: ignore, verbose: ignore }, DiagLogLevel.WARN);
  const Exporter = settings.protocol === "http/json" ? JsonExporter : ProtobufExporter;
  const agent = createAgent(new URL(settings.url), env);
  const exporter = logOutages(new Exporter({ url: settings.url, httpAgentOptions: () => agent }), logger);
  const detectors = [serviceInstanceIdDetector, resourceAttributesEnvDetector, serviceNameEnvDetector];
  const identity = { "service.name": "convoy", "service.version": version, "host.name": hostname() };
  // The SDK accepts IDs only from a generator, which it calls synchronously in `startSpan`.
  let ids = { traceId: "", spanId: "" };
  const provider = new TracerProvider({
    resource: defaultResource().merge(resourceFromAttributes(identity)).merge(detectResources({ detectors })),
    idGenerator: { generateTraceId: () => ids.traceId, generateSpanId: () => ids.spanId },
    sampler: new TraceIdRatioBasedSampler(settings.ratio),
    spanProcessors: [new BatchSpanProcessor({ exporter, ...settings.batch })],
  });
  const tracer = provider.getTracer("convoy", version);
  return {
    record({ name, trace: traceKey, key, parent, start, end, result, isFailure, attributes }) {
      ids = { traceId: toId(traceKey, 32), spanId: toId(key, 16) };
      const context = key === traceKey ? ROOT_CONTEXT : trace.setSpanContext(ROOT_CONTEXT, {
        traceId: ids.traceId,
        spanId: toId(parent ?? traceKey, 16),
        traceFlags: TraceFlags.SAMPLED,
      });
      const options = { startTime: new Date(start), attributes: { ...attributes, "convoy.result": result } };
      const span = tracer.startSpan(name, options, context);
      if (isFailure) span.setStatus({ code: SpanStatusCode.ERROR, message: result });
      else if (result === "Succeeded" || result === "Healthy") span.setStatus({ code: SpanStatusCode.OK });
      span.end(new Date(Math.max(start, end)));
    },
    close: () => provider.shutdown().catch(ignore).finally(() => agent.destroy()),
  };
}

/** @throws Error if a TLS file is unreadable or the proxy's URL is invalid */
function createAgent(url: URL, env: Environment): LibraryAgent {
  const [ca, cert, key] = ["CERTIFICATE", "CLIENT_CERTIFICATE", "CLIENT_KEY"].map((option) => {
    const path = env[selectName(env, option)]?.trim();
    return path && readTextFileSync(path);
  });
  return new LibraryAgent(url, { ca, cert, key, env, proxy: proxyFromEnvironment(url, env, { allProxy: true }) });
}

/** Returns the start of the key's SHA-256 digest in hex, or a random ID without a key. */
function toId(key: string | undefined, length: number): string {
  return createHash("sha256").update(key ?? randomBytes(16)).digest("hex").slice(0, length);
}

/** Logs the first failed export and the recovery, so that an outage does not flood the log. */
function logOutages(exporter: SpanExporter, logger: Logger): SpanExporter {
  let isFailing = false;
  return {
    export: (spans, done) =>
      exporter.export(spans, (result) => {
        if (result.error && !isFailing) {
          logger.error("Cannot export traces; spans are dropped until the collector accepts them", result.error);
        }
        if (!result.error && isFailing) logger.info("The collector accepts traces again");
        isFailing = result.error !== undefined;
        done(result);
      }),
    shutdown: () => exporter.shutdown(),
  };
}
