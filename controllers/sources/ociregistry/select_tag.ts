/** Selects one of an image's tags by a policy. @module */
import { RE2JS } from "re2js";
import type { ImagePolicy } from "../../../shared/api/mod.ts";
import { compareVersions, parseVersion, Range, type Version } from "../../../shared/base/semver/mod.ts";
import { printable, SourceFailure } from "../common/mod.ts";

/** Returns the selected tag, or undefined if none qualifies. The order of the tags does not affect the result. */
export type TagSelector = (tags: Iterable<string>) => string | undefined;

/** The tags under which cosign and the referrers fallback store signatures and attestations. */
const REFERRER_TAG = /^sha(256|512)-[0-9a-f]{64}/;
const NUMBER = /^-?\d+(\.\d+)?$/;
/** `$$`, `${NAME}` or `$NAME`, as in Go's regular expressions. */
const GROUP_REFERENCE = /\$(?:\$|\{(\w+)\}|(\w+))/g;

/** @throws SourceFailure if the range, the pattern or `extract` is invalid. */
export function createTagSelector(policy: ImagePolicy): TagSelector {
  const extract = createExtractor(policy);
  const direction = policy.descending && policy.order ? -1 : 1;
  const select = <T>(parse: (text: string) => T | undefined, compare: (a: T, b: T) => number): TagSelector => {
    return (tags) => {
      let best: { tag: string; value: T } | undefined;
      for (const tag of tags) {
        const text = REFERRER_TAG.test(tag) ? undefined : extract(tag);
        const value = text ? parse(text) : undefined;
        if (value === undefined) continue;
        if (!best || direction * (compare(value, best.value) || compareText(tag, best.tag)) > 0) best = { tag, value };
      }
      return best?.tag;
    };
  };
  if (policy.semver !== undefined) return select(createVersionParser(policy.semver), compareVersions);
  if (policy.order === "Numerical") return select((text) => NUMBER.test(text) ? text : undefined, compareNumbers);
  return select((text) => text, compareText);
}

/** A version needs all three numbers, which excludes moving tags such as `1.2` and commit hashes of only digits. */
function createVersionParser(semver: string): (text: string) => Version | undefined {
  const range = Range.parse(semver);
  if (!range) {
    const message = `Cannot use the image's semver "${printable(semver)}": expected a version range such as >=1.2.0 <2`;
    throw new SourceFailure("InvalidReference", message);
  }
  return (text) => {
    const version = /^v?\d+\.\d+\.\d/.test(text) ? parseVersion(text) : undefined;
    return version && range.has(version) ? version : undefined;
  };
}

/** Returns a function that returns the compared part of a tag, or undefined if the tag does not match. */
function createExtractor({ pattern, extract }: ImagePolicy): (tag: string) => string | undefined {
  if (pattern === undefined && extract === undefined) return (tag) => tag;
  if (pattern === undefined) throw invalidPattern("extract", "it requires a pattern; set pattern or remove extract");
  const expression = compilePattern(pattern);
  const findGroup = (name: string): number => {
    const names: Record<string, number> = expression.namedGroups();
    const index = /^\d+$/.test(name) ? Number(name) : Object.hasOwn(names, name) ? names[name]! : Infinity;
    if (index <= expression.groupCount()) return index;
    throw invalidPattern(
      "extract",
      `the pattern has no group "${name}"; write \${NAME} if other text follows a group's name`,
    );
  };
  const references = [...extract?.matchAll(GROUP_REFERENCE) ?? []].filter(([text]) => text !== "$$");
  const groups = new Map(references.map(([text, braced, plain]) => [text, findGroup(braced ?? plain!)]));
  return (tag) => {
    const matcher = expression.matcher(tag);
    if (!matcher.find()) return undefined;
    return extract?.replace(GROUP_REFERENCE, (text) => text === "$$" ? "$" : matcher.group(groups.get(text)) ?? "") ??
      tag;
  };
}

function compilePattern(pattern: string): RE2JS {
  try {
    return RE2JS.compile(pattern);
  } catch (error) {
    throw invalidPattern("pattern", `${printable((error as Error).message)}; use RE2 syntax`);
  }
}

function invalidPattern(field: string, detail: string): SourceFailure {
  return new SourceFailure("InvalidPattern", `Cannot use the image's ${field}: ${detail}`);
}

function compareText(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

/** Compares decimal numbers exactly, because a timestamp in nanoseconds exceeds the precision of a float. */
function compareNumbers(a: string, b: string): number {
  const scale = (text: string): bigint => {
    const [whole, fraction = ""] = text.split(".");
    return BigInt(whole + fraction.padEnd(Math.max(a.length, b.length), "0"));
  };
  return Math.sign(Number(scale(a) - scale(b)));
}
