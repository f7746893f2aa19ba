/**
 * Encodes Kubernetes objects as protobuf for clients that do not accept JSON. Fields that are absent from the JSON are
 * omitted, and Go decodes them as zero values.
 * @module
 */
import { BinaryWriter } from "@bufbuild/protobuf/wire";
import { asArray } from "../../../../shared/base/json_fields/mod.ts";
import {
  isObject,
  type JsonObject,
  type JsonValue,
  parseJson,
  stringifyJson,
} from "../../../../shared/base/json/mod.ts";
import { type FieldType, findRootMessage, getMessage } from "./messages.ts";
import { MAGIC, writeBytes, writeInteger, writeNested } from "./fields.ts";

/** Encodes an object or a list. Returns undefined if the kind has no protobuf encoding. */
export function encodeProtobuf(object: JsonObject): Uint8Array | undefined {
  const apiVersion = String(object.apiVersion ?? "");
  const kind = String(object.kind ?? "");
  const message = findRootMessage(apiVersion, kind);
  const itemMessage = kind.endsWith("List") ? findRootMessage(apiVersion, kind.slice(0, -4)) : undefined;
  if (message === undefined && itemMessage === undefined) return undefined;
  const writer = new BinaryWriter().raw(MAGIC);
  writeNested(writer, 1, () => {
    writeBytes(writer, 1, apiVersion);
    writeBytes(writer, 2, kind);
  });
  writeNested(writer, 2, () => {
    if (message === undefined) encodeList(writer, object, itemMessage!);
    else encodeMessage(writer, object, message);
  });
  return writer.finish();
}

/**
 * Encodes one line of a JSON watch stream as a frame with a four-byte big-endian length prefix. Returns undefined if
 * the kind has no protobuf encoding.
 */
export function encodeWatchEvent(line: string): Uint8Array | undefined {
  const event = parseJson(line) as { type: string; object: JsonObject };
  const object = encodeProtobuf(event.object);
  if (!object) return undefined;
  const writer = new BinaryWriter().fixed32(0);
  writeBytes(writer, 1, event.type);
  writeNested(writer, 2, () => writeBytes(writer, 1, object));
  const frame = writer.finish();
  new DataView(frame.buffer, frame.byteOffset).setUint32(0, frame.length - 4);
  return frame;
}

function encodeList(writer: BinaryWriter, list: JsonObject, itemMessage: number): void {
  // All list messages have the same layout and differ only in their item type.
  const [metadata] = getMessage(findRootMessage("v1", "PartialObjectMetadataList")!).values();
  encodeField(writer, 1, metadata!, list.metadata ?? {});
  for (const item of asArray(list.items)) {
    writeNested(writer, 2, () => encodeMessage(writer, item as JsonObject, itemMessage));
  }
}

function encodeMessage(writer: BinaryWriter, object: JsonObject, message: number): void {
  for (const [number, field] of getMessage(message)) {
    if (field.name === "^") {
      const inlined = new BinaryWriter();
      encodeMessage(inlined, object, field.message);
      const bytes = inlined.finish();
      if (bytes.length > 0) writeBytes(writer, number, bytes);
    } else if (Object.hasOwn(object, field.name)) encodeField(writer, number, field, object[field.name]!);
  }
}

function encodeField(writer: BinaryWriter, number: number, field: FieldType, value: JsonValue): void {
  if (value === null) return;
  if (field.map) {
    for (const [key, item] of isObject(value) ? Object.entries(value) : []) {
      writeNested(writer, number, () => {
        writeBytes(writer, 1, key);
        encodeValue(writer, 2, field, item);
      });
    }
  } else if (field.repeated) {
    for (const item of asArray(value)) encodeValue(writer, number, field, item);
  } else encodeValue(writer, number, field, value);
}

function encodeValue(writer: BinaryWriter, number: number, field: FieldType, value: JsonValue): void {
  switch (field.typeCode) {
    case "s":
      return writeBytes(writer, number, String(value ?? ""));
    case "i":
      return writeInteger(writer, number, (value ?? 0) as number | bigint);
    case "b":
      return writeInteger(writer, number, value === true ? 1 : 0);
    case "B":
      return writeBytes(writer, number, Uint8Array.fromBase64(String(value ?? "")));
    case "m":
      return writeNested(writer, number, () => isObject(value) && encodeMessage(writer, value, field.message));
    case "t":
    case "u":
      return writeNested(writer, number, () => encodeTime(writer, String(value)));
    case "q":
      return writeNested(writer, number, () => writeBytes(writer, 1, String(value)));
    case "o":
      return writeNested(writer, number, () => {
        const isString = typeof value === "string";
        writeInteger(writer, 1, isString ? 1 : 0);
        if (isString) writeBytes(writer, 3, value);
        else writeInteger(writer, 2, (value ?? 0) as number | bigint);
      });
    case "r":
      return writeNested(writer, number, () => writeBytes(writer, 1, stringifyJson(value)));
    case "x":
      return writeNested(writer, number, () => {
        for (const item of asArray(value)) writeBytes(writer, 1, String(item));
      });
  }
}

function encodeTime(writer: BinaryWriter, text: string): void {
  const [, dateTime = "", micros = ""] = /^(.*?)(?:\.(\d+))?Z$/.exec(text) ?? [];
  writeInteger(writer, 1, Date.parse(`${dateTime}Z`) / 1000);
  if (micros) writeInteger(writer, 2, Number(micros.padEnd(9, "0")));
}
