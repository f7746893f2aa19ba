/**
 * Decodes protobuf-encoded Kubernetes objects to JSON. kubectl sends protobuf for commands such as `create namespace`,
 * `create secret` and `auth can-i`. Zero values that Go omits from JSON are omitted here too.
 * @module
 */
import { BinaryReader } from "@bufbuild/protobuf/wire";
import { type JsonObject, type JsonValue, parseJson, setKey } from "../../../../shared/base/json/mod.ts";
import { type FieldType, findRootMessage, getMessage } from "./messages.ts";
import { MAGIC, readFields } from "./fields.ts";

export class ProtobufError extends Error {
  override readonly name = "ProtobufError";
}

/** Maximum message nesting depth. Recursive message types could otherwise nest without limit. */
const MAX_DEPTH = 100;
const utf8 = new TextDecoder("utf-8", { fatal: true });

/** Decodes a Kubernetes object. @throws ProtobufError if the bytes are malformed or the kind is not supported. */
export function decodeProtobuf(bytes: Uint8Array): JsonObject {
  try {
    return decodeEnvelope(bytes);
  } catch (error) {
    // The protobuf library reports malformed input with built-in error types.
    throw error instanceof ProtobufError ? error : new ProtobufError((error as Error).message, { cause: error });
  }
}

function decodeEnvelope(bytes: Uint8Array): JsonObject {
  if (MAGIC.some((byte, i) => bytes[i] !== byte)) throw new ProtobufError("the Kubernetes protobuf prefix is missing");
  let apiVersion = "";
  let kind = "";
  let raw: Uint8Array = new Uint8Array();
  for (const { number, value } of readFields(bytes.subarray(MAGIC.length))) {
    if (number === 1) {
      for (const part of readFields(asBytes(value))) {
        if (part.number === 1) apiVersion = decodeString(part.value);
        else if (part.number === 2) kind = decodeString(part.value);
      }
    } else if (number === 2) raw = asBytes(value);
  }
  const message = findRootMessage(apiVersion, kind);
  if (message === undefined) {
    throw new ProtobufError(`kind "${kind}" of ${apiVersion} is not supported as protobuf; send JSON instead`);
  }
  return { apiVersion, kind, ...decodeMessage(raw, message, 0) };
}

function decodeMessage(bytes: Uint8Array, message: number, depth: number): JsonObject {
  if (depth > MAX_DEPTH) throw new ProtobufError(`message nesting exceeds ${MAX_DEPTH} levels`);
  const object: JsonObject = {};
  const fields = getMessage(message);
  for (const { number, value } of readFields(bytes)) {
    const field = fields.get(number);
    // Like the Go decoder, ignore unknown fields. Newer clients may send them.
    if (field) decodeField(object, field, value, depth);
  }
  return object;
}

function decodeField(object: JsonObject, field: FieldType, value: bigint | Uint8Array, depth: number): void {
  const { name } = field;
  if (field.map) {
    const [key, item] = decodeMapEntry(field, asBytes(value), depth);
    const map = (object[name] ??= {}) as JsonObject;
    setKey(map, key, item);
  } else if (field.repeated) {
    const list = (object[name] ??= []) as JsonValue[];
    if (field.typeCode === "i" && typeof value !== "bigint") {
      const packed = new BinaryReader(value);
      while (packed.pos < packed.len) list.push(decodeInteger(BigInt(packed.uint64())));
    } else list.push(decodeValue(field, value, depth));
  } else if (name === "^") {
    Object.assign(object, decodeValue(field, value, depth));
  } else {
    const decoded = decodeValue(field, value, depth);
    if (field.pointer || !isZero(decoded)) object[name] = decoded;
  }
}

function decodeMapEntry(field: FieldType, bytes: Uint8Array, depth: number): [string, JsonValue] {
  let key = "";
  let item: JsonValue | undefined;
  for (const { number, value } of readFields(bytes)) {
    if (number === 1) key = decodeString(value);
    else if (number === 2) item = decodeValue(field, value, depth);
  }
  return [key, item ?? (field.typeCode === "m" ? {} : field.typeCode === "x" ? [] : "")];
}

function decodeValue(field: FieldType, value: bigint | Uint8Array, depth: number): JsonValue {
  switch (field.typeCode) {
    case "s":
      return decodeString(value);
    case "i":
      return decodeInteger(asVarint(value));
    case "b":
      return asVarint(value) !== 0n;
    case "B":
      return asBytes(value).toBase64();
    case "m":
      return decodeMessage(asBytes(value), field.message, depth + 1);
    case "t":
    case "u":
      return decodeTime(asBytes(value), field.typeCode === "u");
    case "q":
      return decodeString(findField(asBytes(value), 1) ?? new Uint8Array());
    case "o":
      return decodeIntOrString(asBytes(value));
    case "r":
      return decodeRawJson(findField(asBytes(value), 1));
    case "x":
      return [...readFields(asBytes(value))].filter((f) => f.number === 1).map((f) => decodeString(f.value));
    default:
      throw new ProtobufError(`unknown field type code "${field.typeCode}"`);
  }
}

/** Decodes a Time or MicroTime. The zero time becomes null, as it does in Go's JSON encoding. */
function decodeTime(bytes: Uint8Array, micro: boolean): JsonValue {
  const seconds = findField(bytes, 1);
  if (seconds === undefined && findField(bytes, 2) === undefined) return null;
  const date = new Date(Number(BigInt.asIntN(64, asVarint(seconds ?? 0n))) * 1000);
  if (Number.isNaN(date.getTime())) throw new ProtobufError("a timestamp is out of range");
  const dateTime = date.toISOString().slice(0, -5);
  if (!micro) return `${dateTime}Z`;
  const nanos = Number(asVarint(findField(bytes, 2) ?? 0n));
  return `${dateTime}.${String(Math.trunc(nanos / 1000)).padStart(6, "0")}Z`;
}

function decodeIntOrString(bytes: Uint8Array): JsonValue {
  const isString = asVarint(findField(bytes, 1) ?? 0n) === 1n;
  return isString
    ? decodeString(findField(bytes, 3) ?? new Uint8Array())
    : decodeInteger(asVarint(findField(bytes, 2) ?? 0n));
}

function decodeRawJson(value: bigint | Uint8Array | undefined): JsonValue {
  if (value === undefined) return null;
  try {
    return parseJson(decodeString(value));
  } catch (error) {
    throw error instanceof ProtobufError ? error : new ProtobufError("a field contains invalid embedded JSON");
  }
}

/** Returns the value of a field. If the field occurs more than once, the last value wins. */
function findField(bytes: Uint8Array, number: number): bigint | Uint8Array | undefined {
  let found: bigint | Uint8Array | undefined;
  for (const field of readFields(bytes)) if (field.number === number) found = field.value;
  return found;
}

function decodeInteger(value: bigint): JsonValue {
  const signed = BigInt.asIntN(64, value);
  const number = Number(signed);
  return Number.isSafeInteger(number) ? number : signed;
}

function decodeString(value: bigint | Uint8Array): string {
  try {
    return utf8.decode(asBytes(value));
  } catch (error) {
    throw error instanceof ProtobufError ? error : new ProtobufError("a string field is not valid UTF-8");
  }
}

function asBytes(value: bigint | Uint8Array): Uint8Array {
  if (typeof value === "bigint") throw new ProtobufError("expected a length-delimited field, but found a varint");
  return value;
}

function asVarint(value: bigint | Uint8Array): bigint {
  if (typeof value !== "bigint") throw new ProtobufError("expected a varint field, but found another wire type");
  return value;
}

function isZero(value: JsonValue): boolean {
  if (value === null || value === "" || value === 0 || value === false) return true;
  return typeof value === "object" && Object.keys(value).length === 0;
}
