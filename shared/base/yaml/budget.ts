/** Limits the memory and time that parsing may take. @module */
import { formatNumber } from "../format/mod.ts";

const MAX_CHARACTERS = 64 * 2 ** 20;
const MAX_VALUES = 1_500_000;
/** The nesting limit of JSON text and of values that aliases extend. It keeps recursion over a value safe. */
export const MAX_VALUE_DEPTH = 1_000;
/** Further duplicate keys of a document are not reported. */
export const MAX_DUPLICATES = 1_000;
/** The total that repairs may parse again. Each call has a lower limit of its own. */
const MAX_REPARSED = 256 * 2 ** 20;

/** Counts what parsing has consumed. Calls that share a budget are limited in total, so that small files cannot add up. */
export class ParseBudget {
  #characters = 0;
  #values = 0;
  #reparsed = 0;

  /** Counts text and values, including those that aliases repeat. Returns the problem if a limit is exceeded. */
  spend(characters: number, values: number): string | undefined {
    this.#characters += characters;
    this.#values += values;
    if (!this.isExhausted) return undefined;
    const limit = this.#values > MAX_VALUES ? `${formatNumber(MAX_VALUES)} values` : `${MAX_CHARACTERS / 2 ** 20} MiB`;
    return `the input exceeds the limit of ${limit}, counting earlier files and expanded aliases; split it or make it smaller`;
  }

  hasRoomFor(values: number): boolean {
    return this.#values + values <= MAX_VALUES;
  }

  get isExhausted(): boolean {
    return this.#characters > MAX_CHARACTERS || this.#values > MAX_VALUES;
  }

  /** Counts text that is about to be parsed again. Returns false if that is too much. */
  mayReparse(characters: number): boolean {
    this.#reparsed += characters;
    return this.#reparsed <= MAX_REPARSED;
  }
}
