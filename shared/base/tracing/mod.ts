/** OpenTelemetry traces. The SDK is loaded only if the `OTEL_*` variables turn tracing on. @module */
export type { FinishedSpan } from "./span.ts";
export { isTracing, recordSpan, setSpanSink, startTracing, stopTracing } from "./tracer.ts";
