/** Matches Argo CD's glob patterns against text that an ApplicationSet may generate. @module */
import { hasGeneratedValue } from "./placeholders.ts";

/** Whether something holds for all, some or none of the Applications of a template. `Some` also stands for unknown. */
export const Match = { None: 0, Some: 1, All: 2 } as const;

/** Returns a {@link Match}. `*` matches any text, and `?`, `[a-z]` and `{a,b}` are supported. */
export function matchPattern(pattern: string, text: string): number {
  const source = pattern.replace(/\[!?[^\]]+\]|\{[^{}]*\}|\\?./g, translate);
  let isMatch: boolean;
  try {
    isMatch = new RegExp(`^${source}$`).test(text);
  } catch {
    return Match.Some;
  }
  if (!hasGeneratedValue(text)) return isMatch ? Match.All : Match.None;
  if (isMatch && !/[?[]/.test(pattern)) return Match.All;
  const fixed = text.split(/zq\d+qz/);
  const literals = pattern.split(/[*?[\]{}\\]/);
  const agree = (test: "startsWith" | "endsWith", at: number): boolean =>
    fixed.at(at)![test](literals.at(at)!) || literals.at(at)![test](fixed.at(at)!);
  return agree("startsWith", 0) && agree("endsWith", -1) ? Match.Some : Match.None;
}

function translate(token: string): string {
  if (token === "*" || token === "?") return token === "*" ? ".*" : ".";
  if (/^\[./.test(token)) return token.replace(/^\[!/, "[^");
  if (/^\{./.test(token)) {
    return `(${token.slice(1, -1).split(",").map((one) => one.replace(/\\?./g, translate)).join("|")})`;
  }
  return token.at(-1)!.replace(/\W/, "\\$&");
}
