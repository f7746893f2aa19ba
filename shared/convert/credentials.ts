/** Keeps credentials out of the output and the report of an import. @module */
import { isObject, type JsonValue } from "../base/json/mod.ts";
import { describeProblem, type RenderError } from "../render/pipeline/mod.ts";
import { tryParseDocuments } from "../base/yaml/mod.ts";

/** Replaces a credential in the objects that a following root stores. */
export const REDACTED = "<redacted>";

/** Matches the start of a quoted object, patch or value in an error message, for example an opening `{`. */
const QUOTED = /(?<!\$)\{|\bmap\[|`|\n|\[patch: /;
/**
 * Matches text that may be confidential: a Secret, a patch of one, a generator's literals, an inline credential, or a
 * URL with a password.
 */
const SECRET_SIGNS = /secret|passw|pwd|token|credential|\w[_.-]?key|\b(string)?data\b|\w=\S|:\/\/\S*@/i;

/**
 * Returns a message for the first problem of a render error. The message is cut off before any quoted text that may
 * contain Secret data, which Kustomize's errors can include.
 */
export function describeRenderError({ problems: [first] }: RenderError): string {
  const text = describeProblem(first!).replace(
    /accumulating .*recursed accumulation of path '\/(?:source\/)?([^']*)'/s,
    "$1",
  );
  const start = text.search(QUOTED);
  const isCut = start >= 0 && (/\bSecret\b/.test(text) || SECRET_SIGNS.test(text.slice(start)));
  const shown = isCut ? `${text.slice(0, start)}…` : text;
  // A YAML error quotes the start of a value without its key. That could be a secret, so the quote is always removed.
  return `cannot build ${shown.replace(/(!!\w+ )`[^`]*`/g, "$1…").replace(/\s*\n\s*/g, " ")}`;
}

/** Removes the user information and the query from a source's URL. The user name of an SSH URL stays. */
export function removeCredentials(url: string): string {
  return url.trim()
    .replace(/^(ssh:\/\/[\w.-]+):.*@/i, "$1@")
    .replace(/^((?!ssh:)[a-z][a-z0-9+.-]*:\/\/).*@(?!sha\d+:)/i, "$1")
    .replace(/^[^/:@]+:[^/]*@(?!sha\d+:)/, "")
    .replace(/[?#].*$/s, "");
}

/** Masks the user information and the queries of the URLs in a message. */
export function maskCredentials(text: string): string {
  return text.replace(/(:\/\/)(?!git@)[^\s"']*@(?!sha\d+:)/g, "$1***@")
    .replace(/(:\/\/[^\s"'?]*\?)(?!ref=[\w./-]*(["'\s]|$))[^\s"']+/g, "$1***");
}

/** A password, a token in place of an HTTP user name, or a query parameter that is named like a credential. */
const URL_CREDENTIALS = [
  /:\/\/[^\s/:@"']*:([^\s/@"']+)@/g,
  /\bhttps?:\/\/([^\s/:@"']{16,})@/gi,
  /:\/\/[^\s"'?]*\?(?:[^\s"'&]*&)*?[\w-]*(?:token|password|secret|sig|signature|api_?key)=([^\s"'&]+)/gi,
];
/** A variable or a template expression, which refers to a credential without containing it. */
const PLACEHOLDER = /\$[{(]|^\$[A-Z_]+$|\{\{|^<.*>$/;

/** Returns the path of the first field that holds the data of a Secret or a URL with credentials. */
export function findCredential(value: JsonValue | undefined, path: string): string | undefined {
  if (typeof value === "string") {
    const inUrl = URL_CREDENTIALS.some((url) => [...value.matchAll(url)].some(([, text]) => !PLACEHOLDER.test(text!)));
    return inUrl || (/\bSecret\b/.test(value) && parseEmbedded(value).some(holdsSecretData)) ? path : undefined;
  }
  if (typeof value !== "object" || value === null) return undefined;
  if (holdsSecretData(value)) return path;
  for (const [key, item] of Object.entries(value)) {
    const found = findCredential(item, Array.isArray(value) ? `${path}[${key}]` : `${path}.${key}`);
    if (found) return found;
  }
  return undefined;
}

/** Recognizes a Secret, and a Kustomize patch that writes the data of one. */
function holdsSecretData(value: JsonValue): boolean {
  if (!isObject(value)) return false;
  if (value.kind === "Secret") return hasLiteral(value.data) || hasLiteral(value.stringData);
  if (!isObject(value.target) || value.target.kind !== "Secret" || typeof value.patch !== "string") return false;
  return parseEmbedded(value.patch).flat().some((step) =>
    isObject(step) &&
    (hasLiteral(step.data) || hasLiteral(step.stringData) ||
      (/^\/(data|stringData)\b/.test(String(step.path)) && hasLiteral(step.value)))
  );
}

function hasLiteral(data: JsonValue | undefined): boolean {
  if (isObject(data)) return Object.values(data).some(hasLiteral);
  return data !== undefined && data !== null && data !== "" && !PLACEHOLDER.test(String(data));
}

function parseEmbedded(text: string): JsonValue[] {
  return tryParseDocuments(text) ?? [];
}
