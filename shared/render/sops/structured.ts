/**
 * Decrypts YAML and JSON by replacing encrypted values and comments in place and removing the `sops` entry. This
 * preserves the layout and matches the output of `sops decrypt`.
 * @module
 */
import { isObject } from "../../base/json/mod.ts";
import { formatYamlString, type LocatedScalar, locateScalars, parseYaml, YamlError } from "../../base/yaml/mod.ts";
import type { DecryptedValue, ValueDecryptor } from "./cipher.ts";
import { SopsError } from "./error.ts";
import type { Keyring } from "./keyring.ts";
import { readMetadata, type SopsMetadata } from "./metadata.ts";

export interface Decrypted<T> {
  content: T;
  /** The decrypted values, which the caller must redact from messages. */
  secrets: string[];
}

export interface DecryptOptions {
  /** Returns the keys. Called only if the file has encrypted content. */
  identities(): Keyring;
  /** Reports whether a document should be left encrypted. */
  shouldSkip?(document: readonly LocatedScalar[]): boolean;
}

interface Edit {
  start: number;
  end: number;
  text: string;
}

/** A YAML or JSON document with SOPS metadata. */
interface Document {
  /** The document's keys and values, excluding the `sops` entry. */
  scalars: readonly LocatedScalar[];
  /** The offset at which the search for encrypted comments starts. */
  start: number;
  /** The edit that removes the `sops` entry. Documents that were encrypted together have identical entries. */
  entry: Edit;
  sops: string;
  metadata: SopsMetadata;
}

/**
 * Decrypts the documents that have a `sops` entry. Returns undefined if there are none.
 * @throws SopsError, or a YamlError that does not quote the file
 */
export async function decryptStructured(
  text: string,
  { identities, shouldSkip = () => false }: DecryptOptions,
): Promise<Decrypted<string> | undefined> {
  const isJson = /^\s*\{/.test(text);
  const edits: Edit[] = [];
  const secrets: string[] = [];
  const encrypted = readDocuments(text, isJson).filter(({ scalars }) => !shouldSkip(scalars));
  for (const documents of Map.groupBy(encrypted, ({ sops }) => sops).values()) {
    const { metadata } = documents[0]!;
    const decryptor = await identities().createDecryptor(metadata);
    for (const { scalars, start, entry } of documents) {
      for (const scalar of scalars) {
        const decrypted = scalar.role === "key" ? undefined : decryptScalar(scalar, decryptor);
        if (!decrypted) continue;
        if (decrypted.type !== "comment") secrets.push(decrypted.bytes.toString());
        edits.push(isJson ? replaceInJson(text, scalar, decrypted) : replaceInYaml(text, scalar, decrypted));
      }
      for (const edit of decryptComments(text, start, entry.end, scalars, decryptor)) edits.push(edit);
      edits.push(entry);
    }
    decryptor.verifyMac();
  }
  return edits.length === 0 ? undefined : { content: applyEdits(text, edits), secrets };
}

function readDocuments(text: string, isJson: boolean): Document[] {
  const found: Document[] = [];
  let start = 0;
  for (const all of Map.groupBy(locateScalars(text), (s) => s.document).values()) {
    const key = all.find((s) => s.role === "key" && s.path.length === 0 && s.text === "sops");
    const entry = key && (isJson ? removeJsonEntry(text, key) : removeYamlEntry(text, key));
    if (entry) {
      const sops = text.slice(key.start, entry.end);
      const { value } = parseYaml(isJson ? `{${sops}}` : sops);
      const metadata = isObject(value) ? value.sops : undefined;
      // Require a MAC, because unrelated files can also have a `sops` key.
      if (isObject(metadata) && typeof metadata.mac === "string") {
        const scalars = all.filter((s) => s !== key && s.path[0] !== key.text);
        found.push({ scalars, start, entry, sops, metadata: readMetadata(metadata) });
      }
    }
    start = all.at(-1)!.end;
  }
  return found;
}

/** Returns an edit that removes a top-level YAML entry, up to the next unindented line. */
function removeYamlEntry(text: string, { start }: LocatedScalar): Edit {
  const next = /\n(?=[^\s#])/g;
  next.lastIndex = start;
  return { start, end: next.test(text) ? next.lastIndex : text.length, text: "" };
}

/** Returns an edit that removes a JSON entry through its closing brace. */
function removeJsonEntry(text: string, key: LocatedScalar): Edit {
  const token = /"(?:[^"\\]|\\.)*"|[{}]/g;
  token.lastIndex = key.end;
  let depth = 0;
  do depth += { "{": 1, "}": -1 }[token.exec(text)?.[0] ?? "}"] ?? 0; while (depth > 0);
  return removeWithComma(text, key.start, token.lastIndex);
}

/** Returns an edit that removes a JSON entry or item with its preceding comma, or else its following comma. */
function removeWithComma(text: string, start: number, end: number): Edit {
  let before = start - 1;
  let after = end;
  while (/\s/.test(text[before] ?? "")) before--;
  if (text[before] === ",") return { start: before, end, text: "" };
  while (/[\s]/.test(text[after] ?? "")) after++;
  return { start, end: text[after] === "," ? after + 1 : end, text: "" };
}

function decryptScalar(scalar: LocatedScalar, decryptor: ValueDecryptor): DecryptedValue | undefined {
  const { path, text, style } = scalar;
  if (style === "alias") {
    throw new SopsError(
      `${path.join(".")} is the alias *${text}, which SOPS does not write: replace the alias with its value`,
    );
  }
  const plain = formatForMac(scalar);
  return plain === undefined ? undefined : decryptor.decryptNext(text, path, plain);
}

function replaceInJson(text: string, { start, end }: LocatedScalar, { bytes, type }: DecryptedValue): Edit {
  const value = bytes.toString();
  if (type === "comment") return removeWithComma(text, start, end);
  // Go's JSON encoder escapes <, > and &.
  const quoted = () => JSON.stringify(value).replace(/[<>&]/g, (c) => `\\u00${c.charCodeAt(0).toString(16)}`);
  return { start, end, text: formatNonString(value, type) ?? quoted() };
}

function replaceInYaml(
  text: string,
  { start, end, column, role }: LocatedScalar,
  { bytes, type }: DecryptedValue,
): Edit {
  const value = bytes.toString();
  // SOPS stores a comment inside a list as a list item.
  if (type === "comment") {
    return { start: role === "item" ? text.lastIndexOf("-", start - 1) : start, end, text: `#${value}` };
  }
  // Indent as SOPS does, except for list items with leading whitespace, which SOPS indents incorrectly.
  const extraIndent = role === "item" && !/^[ \n]/.test(value) ? 2 : 4;
  const written = type === "time"
    ? value
    : formatNonString(value, type) ?? formatYamlString(value, { indent: " ".repeat(column + extraIndent), version: 3 });
  // A block scalar would absorb the rest of the line, so use a quoted string if anything follows.
  const isLast = /[ \t]*(?:\n|$)/y;
  isLast.lastIndex = end;
  return { start, end, text: written.startsWith("|") && !isLast.test(text) ? JSON.stringify(value) : written };
}

/** Formats a number or boolean. Returns undefined for other types. */
function formatNonString(value: string, type: string): string | undefined {
  return type === "int" || type === "float" ? value : type === "bool" ? value.toLowerCase() : undefined;
}

/** Decrypts comments. Each is authenticated with the path of its enclosing map or list, so nearby paths are tried. */
function decryptComments(
  text: string,
  start: number,
  end: number,
  scalars: readonly LocatedScalar[],
  decryptor: ValueDecryptor,
): Edit[] {
  const edits: Edit[] = [];
  let next = 0;
  for (const { 0: found, index } of text.slice(start, end).matchAll(/#ENC\[AES256_GCM,[^\]\n#]*,type:comment\]/g)) {
    const at = start + index;
    while (next < scalars.length && scalars[next]!.start < at) next++;
    const near = [scalars[next - 1]?.path ?? [], scalars[next]?.path ?? []];
    for (const path of near.flatMap((path) => [path, ...path.map((_, i) => path.slice(0, i))])) {
      const decrypted = decryptor.tryDecrypt(found.slice(1), path);
      if (!decrypted) continue;
      edits.push({ start: at, end: at + found.length, text: `#${decrypted.bytes}` });
      break;
    }
  }
  return edits;
}

function applyEdits(text: string, edits: Edit[]): string {
  const pieces: string[] = [];
  let at = 0;
  for (const edit of edits.sort((a, b) => a.start - b.start)) {
    pieces.push(text.slice(at, edit.start), edit.text);
    at = edit.end;
  }
  return pieces.join("") + text.slice(at);
}

/** Returns the text that SOPS hashes for a scalar, or undefined for null, which SOPS skips. */
function formatForMac({ text, style }: Pick<LocatedScalar, "text" | "style">): string | undefined {
  if (style !== "plain") return text;
  if (/^[0-9]{4}-[0-9]{2}-[0-9]{2}$/.test(text)) return `${text}T00:00:00Z`;
  const value = parseScalar(text);
  if (value === null) return undefined;
  // SOPS treats the other YAML 1.1 booleans, such as `yes` and `on`, as strings.
  if (typeof value === "boolean") return /^true$/i.test(text) ? "True" : /^false$/i.test(text) ? "False" : text;
  return typeof value === "number" ? formatDecimal(value) : String(value);
}

function parseScalar(text: string) {
  if (text === "") return null;
  try {
    const { value } = parseYaml(text);
    return typeof value === "object" ? null : value;
  } catch (error) {
    if (!(error instanceof YamlError)) throw error;
    // The parser rejects NaN and infinity, because JSON cannot represent them.
    return /nan/i.test(text) ? "NaN" : text.startsWith("-") ? "-Inf" : "+Inf";
  }
}

/** Formats a number as the shortest decimal that round-trips, without an exponent. */
function formatDecimal(value: number): string {
  const [mantissa, exponent] = Math.abs(value).toExponential().split("e") as [string, string];
  const [integer, rest = ""] = mantissa.split(".") as [string, string?];
  const all = integer + rest;
  const point = integer.length + Number(exponent);
  const sign = value < 0 ? "-" : "";
  if (point <= 0) return `${sign}0.${"0".repeat(-point)}${all}`;
  return `${sign}${all.slice(0, point).padEnd(point, "0")}${all.length > point ? `.${all.slice(point)}` : ""}`;
}
