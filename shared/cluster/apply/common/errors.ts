/**
 * Turns API errors into messages that name the field and the fix. Servers and webhooks quote what they receive, so a
 * Secret's values are removed.
 *
 * @module
 */
import { isObject } from "../../../base/json/mod.ts";
import {
  isKubeMessage,
  parseKubeMessage,
  type StatusCause,
  StatusError,
  type Unstructured,
} from "../../../kube/client/mod.ts";
import { isSecret } from "../../../masking/mod.ts";

/** Longer messages are truncated in the middle, because a server may quote an entire pod template. */
const MAX_MESSAGE_LENGTH = 500;
const REDACTED = "(the message is redacted because it may contain Secret data)";
const UNKNOWN_FIELD_FIX = ". Remove unknown fields, or let Convoy drop them with the annotation " +
  "argocd.argoproj.io/sync-options: Validate=false, which spec.render.commonAnnotations can add";

/** An error whose message was written by Convoy and needs no redaction. */
export class SafeStatusError extends StatusError {}

/** Returns the error with a message and causes that are safe to show. */
export function explainRejection(error: StatusError, object: Unstructured): StatusError {
  const { status } = error;
  const secret = isSecret(object);
  const causes = status.details?.causes;
  const message = explainTypingErrors(error, object) ?? unknownFields(error) ??
    explainInvalidBase64(error.message, object) ??
    (secret && !(error instanceof SafeStatusError) ? formatSecretError(error) : truncateMiddle(error.message));
  const Explained = isSchemaError(error) ? SchemaError : StatusError;
  return new Explained({
    ...status,
    message: listUnknownFields(error).length > 0 ? message + UNKNOWN_FIELD_FIX : message,
    ...(secret && causes ? { details: { ...status.details, causes: causes.map(redactCause) } } : {}),
  }, secret ? {} : { cause: error });
}

/** The explanation of typing errors. That of a Secret does not keep the server's message. */
class SchemaError extends StatusError {}

/** Whether the manifest does not fit the schema, which Server-Side Apply reports as an internal error. */
export function isSchemaError(error: StatusError): boolean {
  return error instanceof SchemaError || parseTypingErrors(error) !== undefined;
}

/** Whether a server warning can be shown without revealing Secret data. */
export function isSafeWarning(warning: string, object: Unstructured): boolean {
  return !isSecret(object) || isKubeMessage(warning, "ValuelessWarning");
}

function truncateMiddle(text: string): string {
  const line = text.replace(/\s+/g, " ").trim();
  if (line.length <= MAX_MESSAGE_LENGTH) return line;
  return `${line.slice(0, MAX_MESSAGE_LENGTH / 2)} … ${line.slice(-MAX_MESSAGE_LENGTH / 2)}`;
}

function formatSecretError(error: StatusError): string {
  const fields = (error.status.details?.causes ?? []).flatMap((c) =>
    c.field ? [`${c.field}: ${redactCause(c).message}`] : []
  );
  const reason = error.reason || `HTTP ${error.code}`;
  if (fields.length > 0) return `${reason}: ${fields.join("; ")}`;
  // The server's own messages about permissions, names and conflicts quote no value.
  const isSafe = error.code === 404 || error.code === 409 || isKubeMessage(error.message, "RbacDenied");
  return isSafe ? truncateMiddle(error.message) : `${reason} ${REDACTED}`;
}

/** Reduces a field error that can quote a value to its type. */
function redactCause(cause: StatusCause): StatusCause {
  const { message = "" } = cause;
  if (isKubeMessage(message, "ValuelessCause")) return cause;
  const immutable = isKubeMessage(message, "FieldImmutable") ? ": field is immutable" : "";
  return { ...cause, message: `${message.split(":")[0]}${immutable}` };
}

const BASE64 = /^(?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?$/;

/** Lists the keys that hold invalid base64, because the server's error does not identify them. */
function explainInvalidBase64(message: string, object: Unstructured): string | undefined {
  const field = isSecret(object) ? "data" : "binaryData";
  const values = object[field];
  if (!isKubeMessage(message, "InvalidBase64") || !isObject(values)) return undefined;
  const invalid = Object.keys(values).filter((key) => !BASE64.test(String(values[key] ?? "").replace(/[\r\n]/g, "")));
  const names = invalid.length > 0 ? invalid.map((key) => `${field}.${key}`).join(", ") : field;
  return `${names} must be base64-encoded: use ${isSecret(object) ? "stringData" : "data"} for plain text`;
}

/** Returns the schema errors that server-side apply found in the manifest, or undefined for any other error. */
export function parseTypingErrors({ message }: StatusError): string[] | undefined {
  return parseKubeMessage(message, "TypingErrors")[0]?.split("\n").map((line) => line.trim());
}

/** Returns the paths of the fields that the server has rejected because its schema lacks them. */
export function listUnknownFields(error: StatusError): string[] {
  const typing = parseTypingErrors(error)?.flatMap((text) => parseKubeMessage(text, "UndeclaredField")[0] ?? []);
  const [strict = ""] = parseKubeMessage(error.message, "StrictDecoding");
  return typing ?? [...strict.matchAll(/"([^"]*)"/g)].map((match) => match[1]!);
}

function explainTypingErrors(error: StatusError, object: Unstructured): string | undefined {
  // Sort the errors, because the server's order varies between requests.
  const texts = parseTypingErrors(error)?.map((text) => explainTypingError(text, object)).sort();
  return texts && truncateMiddle(texts.join("; "));
}

/** Extracts the unknown fields from a strict decoding error, which also quotes the entire object. */
function unknownFields({ message }: StatusError): string | undefined {
  const [fields] = parseKubeMessage(message, "StrictDecoding");
  return fields && truncateMiddle(fields);
}

function explainTypingError(text: string, object: Unstructured): string {
  const [unknown] = parseKubeMessage(text, "UndeclaredField");
  if (unknown) {
    const schema = `the target cluster's schema for ${object.apiVersion} ${object.kind}`;
    return `unknown field .${unknown}: ${schema} has no such field`;
  }
  const [field, expected, got] = parseKubeMessage(text, "WrongType");
  if (!expected) return isSecret(object) ? text.replace(/, got .*/, "") : text;
  const value = /^&value\.valueUnstructured\{Value:(.*)\}$/.exec(got!)?.[1];
  const actual = value === undefined || isSecret(object) ? "" : `, not ${value}`;
  const type =
    { string: "a string", numeric: "a number", boolean: "a boolean", list: "a list", map: "a map" }[expected];
  return `.${field} must be ${type}${actual}${
    expected === "string" && value !== undefined ? ": put it in quotes" : ""
  }`;
}
