/** Records the log output of the simulated processes. @module */
import type { LogFields, Logger } from "../../shared/base/runtime/mod.ts";

export class LogRecorder {
  readonly lines: string[] = [];
  /** Logged errors that indicate a bug, such as a TypeError. */
  readonly programmingErrors: string[] = [];
  readonly logger: Logger = this.#createLogger({});

  #createLogger(base: LogFields): Logger {
    const write = (message: string, fields: LogFields = {}) => {
      this.lines.push(`${message} ${JSON.stringify({ ...base, ...fields })}`);
    };
    return {
      debug: write,
      info: write,
      error: (message, error, fields) => {
        const text = error instanceof Error ? error.stack ?? error.message : String(error);
        write(message, { ...fields, error: text });
        if (error instanceof TypeError || error instanceof RangeError || error instanceof ReferenceError) {
          this.programmingErrors.push(`${message}: ${text}`);
        }
      },
      with: (fields) => this.#createLogger({ ...base, ...fields }),
    };
  }
}
