/** YAML errors and source positions. @module */

/**
 * Reports invalid YAML, or YAML that cannot be converted to JSON. `line` and `column` start at 1. The message never
 * includes scalar values from the input.
 */
export class YamlError extends Error {
  override readonly name = "YamlError";
  constructor(
    /** The error description without the file and position. */
    readonly problem: string,
    readonly file: string,
    readonly line: number,
    readonly column: number,
    /** Identifies an exceeded limit, and the errors that the API server translates into kube-apiserver's messages. */
    readonly details: {
      code?:
        | "NonFiniteNumber"
        | "UnknownAnchor"
        | "InvalidMerge"
        | "ControlCharacter"
        | "MissingIndentation"
        | "TabIndentation"
        | "TooDeep"
        | "TooLarge";
      anchor?: string;
    } = {},
  ) {
    super(`Cannot read YAML: ${file ? `${file}:` : "line "}${line}:${column}: ${problem}`);
  }
}

const CHECKPOINT_INTERVAL = 256;

/** Converts offsets to lines and columns. Lookups in any order scan the text about once in total. */
export class Positions {
  #offset = 0;
  #line = 1;
  #lineStart = 0;
  /** The line and its start at every multiple of the interval, as far as the text was scanned. */
  readonly #lines = [1];
  readonly #lineStarts = [0];
  constructor(private readonly text: string) {}

  /** Returns the line and column of an offset, both starting at 1. */
  locate(offset: number): { line: number; column: number } {
    const checkpoint = Math.min(Math.floor(Math.max(offset, 0) / CHECKPOINT_INTERVAL), this.#lines.length - 1);
    if (offset < this.#offset || checkpoint * CHECKPOINT_INTERVAL > this.#offset) {
      this.#offset = checkpoint * CHECKPOINT_INTERVAL;
      this.#line = this.#lines[checkpoint]!;
      this.#lineStart = this.#lineStarts[checkpoint]!;
    }
    while (this.#offset < offset) {
      const ch = this.text.charCodeAt(this.#offset++);
      const isLoneCarriageReturn = ch === 13 && this.text.charCodeAt(this.#offset) !== 10;
      if (ch === 10 || isLoneCarriageReturn) {
        this.#line++;
        this.#lineStart = this.#offset;
      }
      if (this.#offset === this.#lines.length * CHECKPOINT_INTERVAL) {
        this.#lines.push(this.#line);
        this.#lineStarts.push(this.#lineStart);
      }
    }
    return { line: this.#line, column: offset - this.#lineStart + 1 };
  }
}
