/** Structured logging as text or JSON lines. @module */
import { escapeControls } from "../format/mod.ts";
import { describeError, isSecretName, redact, redactText } from "./redact.ts";

/** The key-value pairs of a log entry. Never include Secret data, tokens or entire objects. */
export type LogFields = Record<string, unknown>;

/** A structured logger. `message` must be a constant string. Pass variable data in `fields`. */
export interface Logger {
  info(message: string, fields?: LogFields): void;
  debug(message: string, fields?: LogFields): void;
  error(message: string, error: unknown, fields?: LogFields): void;
  with(fields: LogFields): Logger;
}

export const silentLogger: Logger = {
  info() {},
  debug() {},
  error() {},
  with: () => silentLogger,
};

interface LoggerOptions {
  /** Format of log lines. @default "text" */
  format?: "text" | "json";
  /** Minimum level to log. @default "info" */
  level?: "debug" | "info" | "error";
  /** Writes one line, including its newline. The default writes to standard error. */
  write?: (line: string) => void;
  /** Returns the current time in milliseconds since the Unix epoch. @default Date.now */
  now?: () => number;
}

const RANK = { debug: 0, info: 1, error: 2 } as const;

/** Error types that indicate a bug. Only these are logged with a stack trace. */
const PROGRAMMING_ERRORS = [TypeError, RangeError, ReferenceError, SyntaxError];

/** Creates a logger. It escapes control characters, and redacts fields whose names indicate a secret, such as `token`. */
export function createLogger(options: LoggerOptions = {}): Logger {
  const minRank = RANK[options.level ?? "info"];
  const write = options.write ?? writeStderr;
  const now = options.now ?? Date.now;
  const print = options.format === "json" ? formatJsonLine : formatTextLine;
  const withFields = (base: LogFields): Logger => {
    const line = (level: keyof typeof RANK, message: string, fields: LogFields) => {
      if (RANK[level] < minRank) return;
      const entries: [string, unknown][] = [];
      for (const [name, value] of Object.entries({ ...base, ...fields })) {
        if (value !== undefined) entries.push([name, isSecretName(name) ? "[redacted]" : redact(value)]);
      }
      try {
        write(escapeControls(print(new Date(now()).toISOString(), level, message, entries)) + "\n");
      } catch {
        // A logging failure must not interrupt the caller.
      }
    };
    return {
      debug: (message, fields = {}) => line("debug", message, fields),
      info: (message, fields = {}) => line("info", message, fields),
      error(message, error, fields = {}) {
        const isBug = error instanceof Error && PROGRAMMING_ERRORS.some((type) => error instanceof type);
        line("error", message, {
          ...fields,
          error: redactText(describeError(error)),
          ...(isBug && error.stack ? { stack: error.stack } : {}),
        });
      },
      with: (fields) => withFields({ ...base, ...fields }),
    };
  };
  return withFields({});
}

function formatJsonLine(time: string, level: string, message: string, fields: [string, unknown][]): string {
  return JSON.stringify({ time, level, message, ...Object.fromEntries(fields) });
}

function formatTextLine(time: string, level: string, message: string, fields: [string, unknown][]): string {
  const values = fields.map(([name, value]) => `${name}=${formatValue(value)}`);
  return [time, level.toUpperCase().padEnd(5), message, ...values].join(" ");
}

function formatValue(value: unknown): string {
  if (typeof value !== "string") return JSON.stringify(value) ?? String(value);
  return /^[\w./:@+-]+$/.test(value) ? value : JSON.stringify(value);
}

const encoder = new TextEncoder();

function writeStderr(line: string): void {
  const bytes = encoder.encode(line);
  for (let offset = 0; offset < bytes.length;) offset += Deno.stderr.writeSync(bytes.subarray(offset));
}
