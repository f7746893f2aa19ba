/** Types of the OTLP exporters. Their own types reference `@types/node`, which would replace Deno's in the whole program. */
import type { SpanExporter } from "@opentelemetry/sdk-trace";

export const OTLPTraceExporter: new (options: { url: string; httpAgentOptions(): object }) => SpanExporter;
