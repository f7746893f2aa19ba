/** Parses durations such as `1h30m`. It imports no schema, so that CLI commands can load it cheaply. @module */

export const DEFAULT_ROLLOUT_TIMEOUT = "5m";

const UNIT_MS: Record<string, number> = { ms: 1, s: 1000, m: 60_000, h: 3_600_000 };

/** Converts a duration such as `1h30m` to milliseconds. */
export function durationMs(value: string): number {
  let total = 0;
  for (const [, n, unit] of value.matchAll(/([0-9]+(?:\.[0-9]+)?)(ms|s|m|h)/g)) total += Number(n) * UNIT_MS[unit!]!;
  return total;
}

/**
 * Like {@link durationMs}, but returns undefined unless the whole text is a valid duration. Otherwise "1d12h", whose
 * unit `d` is not supported, would be read as 12 hours.
 */
export function parseDuration(text: string): number | undefined {
  return /^(\d+(\.\d+)?(h|ms|m|s))+$/.test(text) ? durationMs(text) : undefined;
}
