/** Helpers for parsing flag values. @module */
import { UsageError } from "./output.ts";

/** Accumulates the values of a repeatable flag. */
export function collect(value: string, previous: string[] = []): string[] {
  return [...previous, value];
}

/** Converts commander's property name to the flag name, such as `tokenFile` to `--token-file`. */
export function formatFlag(property: string): string {
  return "--" + property.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
}

/** Parses an integer within inclusive bounds. @throws UsageError naming the flag */
export function parseInteger(flag: string, text: string, min: number, max = Infinity): number {
  const value = Number(text);
  if (Number.isSafeInteger(value) && value >= min && value <= max) return value;
  const range = max === Infinity ? `of at least ${min}` : `from ${min} to ${max}`;
  throw new UsageError(`Cannot use "${text}": ${flag} takes an integer ${range}`);
}
