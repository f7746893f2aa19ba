/** Keeps a stored Render from overwriting the Secret values that its chart takes from the cluster. @module */
import { Buffer } from "node:buffer";
import type { Unstructured } from "../../../kube/client/mod.ts";
import { isSecret } from "../../../masking/mod.ts";
import { secretData } from "./secret_data.ts";

/** The start and the end of a part of a decoded value. */
export type Span = readonly [number, number];

/**
 * Identifies a key of a Secret whose value comes from the cluster: either the chart reads it with `lookup`, or Convoy
 * keeps a random value that was deployed earlier. It does not contain the value itself.
 */
export interface ClusterValue {
  /** The result of {@link identifySecret}. */
  secret: string;
  key: string;
  /** Set if only these parts come from the cluster, such as the password in a URL. */
  spans?: readonly Span[];
}

/** Returns the current decoded values of a Secret. */
export type ValueReader = (secret: Unstructured) => Promise<ReadonlyMap<string, string>>;

/** Shorter values occur in a text by chance. */
const MIN_LENGTH = 5;

/** A chart can have several hooks with one name. */
export function identifySecret({ metadata: { namespace = "", name, annotations } }: Unstructured): string {
  return [namespace, name, ...annotations?.["helm.sh/hook"]?.split(",") ?? []].join("/");
}

/**
 * Returns a {@link ClusterValue} that records which character ranges of a key's `text` come from the cluster.
 * @param parts alternates between fixed text (even indexes) and values from the cluster (odd indexes), as in
 * `["password=", value, ";"]`
 * @param fallback the range to record if `text` does not contain the fixed parts. Defaults to the whole text
 */
export function locateValue(
  secret: string,
  key: string,
  text: string,
  parts: readonly string[],
  fallback: Span = [0, text.length],
): ClusterValue {
  const spans = matchFixedParts(text, parts) ?? [fallback];
  return spans[0]![0] === 0 && spans[0]![1] === text.length ? { secret, key } : { secret, key, spans };
}

/**
 * Returns the spans of `text` between the fixed parts, which are the entries of `parts` at even indexes. Returns
 * undefined if `text` does not contain the fixed parts in order.
 */
function matchFixedParts(text: string, parts: readonly string[]): Span[] | undefined {
  const [head = "", ...fixed] = parts.filter((_, at) => at % 2 === 0);
  if (fixed.length === 0 || !text.startsWith(head) || !text.endsWith(fixed.at(-1)!)) return undefined;
  const spans: Span[] = [];
  let start = head.length;
  for (const [at, part] of fixed.entries()) {
    const end = at === fixed.length - 1 ? text.length - part.length : text.indexOf(part, start);
    if (end < start) return undefined;
    spans.push([start, end]);
    start = end + part.length;
  }
  return spans;
}

/** Finds the Secret among the objects, and returns the decoded value of the key. */
export function readValue(objects: readonly Unstructured[], { secret, key }: ClusterValue): string | undefined {
  return decodeSecret(objects.find((object) => isSecret(object) && identifySecret(object) === secret)).get(key);
}

/** Latin-1 preserves binary values. */
export function decodeSecret(secret: Unstructured | undefined): Map<string, string> {
  return new Map(
    secretData(secret).entries().map((
      [key, value],
    ) => [key, Buffer.from(`${value ?? ""}`, "base64").toString("latin1")]),
  );
}

/**
 * Returns the object with the current state of its cluster values. The fixed text around such a value is restored if the
 * current text has the same credentials, or those that other keys of the Render have now. Otherwise the key stays as it is.
 *
 * @param objects the Render that contains `object`
 */
export async function keepClusterValues(
  object: Unstructured,
  { objects, clusterValues = [] }: {
    objects: readonly Unstructured[];
    clusterValues?: readonly ClusterValue[] | undefined;
  },
  read: ValueReader,
): Promise<Unstructured> {
  const own = isSecret(object) ? clusterValues.filter(({ secret }) => secret === identifySecret(object)) : [];
  if (own.length === 0) return object;
  const stored = decodeSecret(object);
  const current = await read(object);
  const changed = new Map<string, string>();
  for (const { key, spans } of own) {
    const text = stored.get(key);
    const live = current.get(key);
    if (text === undefined || live === undefined || live === text) continue;
    if (spans?.every((span) => containsSpan(live, text, span))) continue;
    const rotations = spans && await findRotations(objects, clusterValues, read);
    changed.set(key, (rotations && replaceSpans(text, spans, rotations, live)) ?? live);
  }
  if (changed.size === 0) return object;
  const { stringData: _, ...rest } = object;
  const encoded = changed.entries().map(([key, text]) => [key, Buffer.from(text, "latin1").toString("base64")]);
  return { ...rest, data: Object.fromEntries([...secretData(object), ...encoded]) };
}

/** Includes the adjacent characters, because a new password can start or end with the old one. */
function containsSpan(live: string, text: string, [start, end]: Span, part: string = text.slice(start, end)): boolean {
  return `\0${live}\0`.includes((text[start - 1] ?? "\0") + part + (text[end] ?? "\0"));
}

/** Maps the stored text of each key that comes from the cluster as a whole to its current text. */
async function findRotations(
  objects: readonly Unstructured[],
  values: readonly ClusterValue[],
  read: ValueReader,
): Promise<Map<string | undefined, string | undefined>> {
  const rotations = new Map<string | undefined, string | undefined>();
  for (const object of objects.filter(isSecret)) {
    for (const { key } of values.filter(({ secret, spans }) => !spans && secret === identifySecret(object))) {
      const stored = decodeSecret(object).get(key);
      const live = (await read(object)).get(key);
      if (live !== undefined && live !== stored) rotations.set(stored, live);
    }
  }
  return rotations;
}

/** Returns undefined if the result would have a credential that `live` lacks. */
function replaceSpans(
  text: string,
  spans: readonly Span[],
  rotations: ReadonlyMap<string | undefined, string | undefined>,
  live: string,
): string | undefined {
  let result = text;
  for (const span of spans.toReversed()) {
    const stored = text.slice(...span);
    const part = [stored, rotations.get(stored) ?? stored].find((one) => containsSpan(live, text, span, one));
    if (part === undefined) return undefined;
    result = result.slice(0, span[0]) + part + result.slice(span[1]);
  }
  return result;
}

/**
 * Estimates the cluster values of a Render that has no record of them.
 * @param known those of a later Render. Without them, each key that is one line or a PEM block counts
 */
export function estimateClusterValues(
  objects: readonly Unstructured[],
  known: readonly ClusterValue[] | undefined,
): ClusterValue[] {
  const fields = objects.filter(isSecret).flatMap((object) =>
    [...decodeSecret(object)].map(([key, text]) => ({ secret: identifySecret(object), key, text }))
  ).filter(({ secret, key }) => known?.some((one) => one.secret === secret && one.key === key) ?? true);
  const credentials = [...new Set(fields.map(({ text }) => text))].filter(({ length }) => length >= MIN_LENGTH);
  return fields.flatMap(({ secret, key, text }): ClusterValue[] => {
    const parts = credentials.filter((other) => other !== text && text.includes(other)).sort((a, b) =>
      b.length - a.length
    );
    if (parts.length === 0) return known || /^(.*\n?$|-----BEGIN)/.test(text) ? [{ secret, key }] : [];
    const matches = text.matchAll(new RegExp(parts.map(RegExp.escape).join("|"), "g"));
    return [{ secret, key, spans: Array.from(matches, ({ 0: part, index }): Span => [index, index + part.length]) }];
  });
}
