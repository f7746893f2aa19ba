/** The tracer of the process. @module */
import type { Environment } from "../net/mod.ts";
import { type Logger, systemClock } from "../runtime/mod.ts";
import type { SpanSink } from "./otlp_sink.ts";
import { readTracingSettings } from "./settings.ts";
import type { FinishedSpan } from "./span.ts";

/** Limits how long a collector that does not respond can delay the exit. */
const FLUSH_TIMEOUT_MS = 2_000;

let sink: SpanSink | undefined;

/** Turns tracing on if the environment requests it. An invalid setting is logged and leaves it off. */
export async function startTracing(env: Environment, version: string, logger: Logger): Promise<void> {
  try {
    const settings = readTracingSettings(env);
    if (!settings) return;
    const { createOtlpSink } = await import("./otlp_sink.ts");
    sink = createOtlpSink(settings, env, version, logger);
    logger.info("Exporting traces", { collector: new URL(settings.url).origin, protocol: settings.protocol });
  } catch (error) {
    logger.error("Tracing is off, because it cannot be configured", error);
  }
}

/** Sends the spans to the given sink instead of a collector. */
export function setSpanSink(next: SpanSink | undefined): void {
  sink = next;
}

/** Exports the queued spans and turns tracing off. */
export async function stopTracing(): Promise<void> {
  if (!sink) return;
  const timeout = Promise.withResolvers<void>();
  const cancel = systemClock.after(FLUSH_TIMEOUT_MS, timeout.resolve);
  const closing = sink.close();
  sink = undefined;
  await Promise.race([closing, timeout.promise]);
  cancel();
}

/** Whether spans are exported. Check it before computing one. */
export function isTracing(): boolean {
  return sink !== undefined;
}

/** Queues a span without waiting. It is dropped if the queue is full. */
export function recordSpan(span: FinishedSpan): void {
  sink?.record(span);
}
