/** Runs js-yaml's parser, which keeps all events in memory, within limits. @module */
import { type Event, getScalarValue, parseEvents, type ScalarEvent } from "js-yaml";
import { formatNumber } from "../format/mod.ts";
import { type Positions, YamlError } from "./error.ts";

const MAX_NODES = 1_000_000;
/** js-yaml indexes every line for each error that it throws. */
const MAX_LINES = 2_000_000;
/** Decoding escapes and line breaks temporarily takes many times the size of a scalar. */
const MAX_SCALAR_CHARACTERS = 8 * 2 ** 20;

/** A part of the input, with the information to locate errors in the entire input. */
export class Section {
  constructor(
    readonly text: string,
    readonly file: string,
    private readonly positions: Positions,
    private readonly start = 0,
  ) {}

  locate(offset: number): { line: number; column: number } {
    return this.positions.locate(this.start + Math.max(offset, 0));
  }

  createError(offset: number, problem: string, details?: YamlError["details"]): YamlError {
    const { line, column } = this.locate(offset);
    return new YamlError(problem, this.file, line, column, details);
  }

  countLines(): number {
    return 1 - this.locate(0).line + this.locate(this.text.length).line;
  }

  /**
   * @param text the section's text, or a repaired version of the same length
   * @throws YAMLException for a syntax error, or YamlError
   */
  readEvents(maxDepth: number, text: string = this.text): Event[] {
    const tooLarge = (limit: string) =>
      this.createError(0, `the document exceeds the limit of ${limit}; split it`, { code: "TooLarge" });
    if (text.length > MAX_LINES && this.countLines() > MAX_LINES) throw tooLarge(`${formatNumber(MAX_LINES)} lines`);
    // The parser has no size limit and no callback. It compares its depth with `maxDepth` once per node, so an object
    // that converts to that number can count the nodes and stop the parser before they fill the memory.
    let nodes = 0;
    const counter = {
      valueOf(): number {
        if (++nodes > MAX_NODES) throw tooLarge(`${formatNumber(MAX_NODES)} keys and values`);
        return maxDepth;
      },
      toString: () => String(maxDepth),
    };
    try {
      return parseEvents(text, { maxDepth: counter as unknown as number });
    } catch (error) {
      throw error instanceof RangeError
        ? this.createError(0, `nesting exceeds ${maxDepth} levels`, { code: "TooDeep" })
        : error;
    }
  }

  /** @throws YamlError if the scalar is too long */
  readScalar(event: ScalarEvent): string {
    if (event.valueEnd - event.valueStart > MAX_SCALAR_CHARACTERS) {
      const problem = `the string exceeds the limit of ${MAX_SCALAR_CHARACTERS / 2 ** 20} MiB; shorten it`;
      throw this.createError(event.valueStart, problem, { code: "TooLarge" });
    }
    const value = getScalarValue(this.text, event);
    // Matching makes V8 join the pieces of the string, which would otherwise each stay in memory.
    if (!event.fast) /^/.test(value);
    return value;
  }
}

/** Splits a stream at its `---` lines, so that only the events of one document are in memory at a time. */
export function* splitSections(text: string, file: string, positions: Positions): Generator<Section> {
  let start = 0;
  let hasDirective = text.startsWith("%");
  for (const { 0: found, index } of text.matchAll(/\n(?:%|---(?=[ \t\r\n]))/g)) {
    // A directive belongs to the document after it.
    if (found !== "\n%" && !hasDirective) {
      yield new Section(text.slice(start, index + 1), file, positions, start);
      start = index + 1;
    }
    hasDirective = found === "\n%";
  }
  yield new Section(text.slice(start), file, positions, start);
}
