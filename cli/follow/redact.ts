/** Reduces a live object to what a root may store in its spec, which every reader of Releases sees. @module */
import { Buffer } from "node:buffer";
import { equalJson, isObject, type JsonObject, type JsonValue } from "../../shared/base/json/mod.ts";
import { getObject, getString } from "../../shared/base/json_fields/mod.ts";
import { toYaml, tryParseDocuments } from "../../shared/base/yaml/mod.ts";
import { findCredential, REDACTED, removeCredentials } from "../../shared/convert/credentials.ts";

/** Lists the fields of an object whose values were replaced. */
export const REDACTED_FIELDS = "convoy.kumodo.io/redacted";

/** Shorter values occur by chance. */
const MIN_SECRET_LENGTH = 4;
const CREDENTIAL_NAME = /(passw(or)?d|token|(api|private|secret.?access).?key|client.?secret)$/i;
/** These also name a Secret or one of its keys, so only a value that is no such name counts. */
const AMBIGUOUS_NAME = /(secret|key|pass|passphrase|pwd|salt|auth|credentials?)$/i;
const PLAIN_NAME = /^([a-z0-9][-a-z0-9./_]*|[A-Za-z][-A-Za-z./_]*|[A-Z][A-Z0-9_]*)$/;
/** Their values are generated, but public. */
const PUBLIC_NAME = /(tag|version|revision|commit|sha|sha256|digest|checksum|hash|image|id|public.?key|pub)$/i;
const INLINE_VALUES = /\.(values|valuesObject|parameters|env|substitute)\b/;
const REFERENCE = /\$[{(]|^\$[\w.:-]+$|\{\{|^<.*>$|^(true|false)$/;
/** Annotations with a copy of the object, or with the state of a controller. */
const TRANSIENT =
  /last-applied|^kapp\.k14s\.io\/original|cattle\.io\/applied$|^reconcile\.fluxcd\.io\/|^notified\.|\/refresh$/;

/** Whether the text of a field has a value that is known to come from a Secret. */
export type IsSecret = (text: string, path: string) => boolean;

export function readSecretEntries(secret: JsonObject): [string, string][] {
  return Object.entries(getObject(secret, "data"))
    .map(([key, value]) => [key, Buffer.from(String(value), "base64").toString()]);
}

export function matchValues(values: readonly string[]): IsSecret {
  // Flux removes line breaks, and YAML removes the quotes.
  const forms = values.flatMap((
    value,
  ) => [value.trim(), value.replaceAll("\n", "").trim().replace(/^(["'])(.*)\1$/, "$2")])
    .filter((value) => value.length >= MIN_SECRET_LENGTH)
    .flatMap((value) => [value, Buffer.from(value).toString("base64")]).map((value) => value.toLowerCase());
  return (text) => forms.some((value) => text.toLowerCase().includes(value));
}

/** Returns an object with the identity, labels, annotations and finalizers of a live one, and with these fields. */
export function reduceObject(live: JsonObject, fields: JsonObject, isSecret: IsSecret = () => false): JsonObject {
  const { namespace, name, labels, finalizers } = getObject(live, "metadata");
  const kept = Object.entries(getObject(live, "metadata", "annotations")).filter(([key]) => !TRANSIENT.test(key));
  const metadata = { namespace: namespace!, name: name!, ...labels && { labels }, ...finalizers && { finalizers } };
  const paths: string[] = [];
  const result = redact(
    { metadata: { ...metadata, ...kept.length > 0 && { annotations: Object.fromEntries(kept) } }, ...fields },
    { path: "", name: "", isSecret, paths },
  ) as { metadata: JsonObject };
  if (paths.length > 0) {
    result.metadata["annotations"] = {
      ...getObject(result.metadata, "annotations"),
      [REDACTED_FIELDS]: paths.join(", "),
    };
  }
  return { apiVersion: live["apiVersion"]!, kind: live["kind"]!, ...result };
}

/** Returns a Secret with the entries that are public. Each other key has the value `set`. */
export function reduceSecret(live: JsonObject, isPublic: (key: string) => boolean): JsonObject {
  const entries = readSecretEntries(live).filter(([, value]) => value !== "");
  const isSecret = matchValues(
    entries.filter(([key]) => !isPublic(key) && key !== "username").map(([, value]) => value),
  );
  const reduced = reduceObject(
    live,
    {},
    (text, path) => path.startsWith("metadata.annotations.") && isSecret(text, path),
  );
  const data = entries.map(([key, value]) => [key, isPublic(key) ? removeCredentials(value) : "set"]);
  return { ...reduced, stringData: Object.fromEntries(data) };
}

interface Position {
  path: string;
  /** The key of the value, or the name of the parameter that has it. */
  name: string;
  isSecret: IsSecret;
  /** Receives the paths of the replaced values. */
  paths: string[];
}

function redact(value: JsonValue, position: Position): JsonValue {
  const { path, isSecret, paths } = position;
  if (value === null || typeof value === "boolean") return value;
  if (Array.isArray(value)) return value.map((item, i) => redact(item, { ...position, path: `${path}[${i}]` }));
  if (!isObject(value)) return redactScalar(value, position);
  const entries = Object.entries(value).flatMap(([key, item]): [string, JsonValue][] => {
    const child = path ? `${path}.${key}` : key;
    if (!/^[a-z]+$/i.test(key) && isSecret(key, child)) {
      paths.push(path);
      return [];
    }
    const name = key === "value" ? getString(value, "name") : key;
    return [[key, redact(item, { ...position, path: child, name })]];
  });
  const result = Object.fromEntries(entries);
  if (!findCredential(result, "object")) return result;
  // It is a Secret, or a patch of one.
  paths.push(path);
  return Object.fromEntries(entries.filter(([key]) => !["data", "stringData", "patch"].includes(key)));
}

function redactScalar(value: JsonValue, position: Position): JsonValue {
  const { path, name, isSecret, paths } = position;
  let text = String(value);
  // A source gets its login from a Secret, so the rest of its address is equivalent.
  if (/^(url|repoURL)$/.test(name) && !/\.values/.test(path) && findCredential(text, name)) {
    text = removeCredentials(text);
  }
  const documents = /:\s|^\s*\{/.test(text) ? tryParseDocuments(text) : undefined;
  const isDocument = documents?.length && documents.every((one) => isObject(one) || Array.isArray(one));
  if (isDocument) {
    const redacted = documents.map((document) => redact(document, position));
    if (!equalJson(redacted, documents)) text = redacted.map((document) => toYaml(document)).join("---\n");
  }
  const isLiteral = text !== "" && !REFERENCE.test(text);
  const isCredential = (isLiteral && CREDENTIAL_NAME.test(name)) ||
    (isLiteral && !isDocument && INLINE_VALUES.test(path) && looksLikeCredential(text, name)) ||
    /-----BEGIN [A-Z ]*PRIVATE KEY/.test(text) || findCredential(text, "text") !== undefined || isSecret(text, path);
  if (!isCredential) return typeof value === "string" ? text : value;
  paths.push(path);
  return REDACTED;
}

function looksLikeCredential(text: string, name: string): boolean {
  if (PUBLIC_NAME.test(name) || /^(arn:|-----BEGIN |ssh-)/.test(text)) return false;
  if (AMBIGUOUS_NAME.test(name) && (!PLAIN_NAME.test(text) || /^[-0-9a-f]{16,}$/.test(text))) return true;
  // A host name is public, but the path of a webhook is not.
  const words = text.replace(/:\/\/[^/]*|sha256:\w+/g, "").match(/[A-Za-z0-9]{16,}/g) ?? [];
  // Names in camel case have few digits, which stand together.
  return words.some((word) => /^[0-9a-f]{32,}$/.test(word) || /^(?=.*[a-z])(?=.*[A-Z]).*\d[A-Za-z]+\d/.test(word));
}
