/**
 * OpenTelemetry traces. The SDK is loaded only if the `OTEL_*` variables turn tracing on. Tracing adds no status fields
 * and no writes to the API server.
 * @module
 */
export type { FinishedSpan } from "./span.ts";
export { isTracing, recordSpan, setSpanSink, startTracing, stopTracing } from "./tracer.ts";
