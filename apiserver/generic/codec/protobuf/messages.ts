/** Looks up Kubernetes protobuf messages in the generated table, which is parsed on first use. @module */
import { MESSAGES, ROOTS } from "./gen/messages.ts";

export interface FieldType {
  /** The JSON name, or "^" for an embedded message whose fields are inlined into the parent. */
  name: string;
  /**
   * The value type: `s` (string), `i` (integer), `b` (boolean), `B` (bytes), `m` (message), `t` (Time), `u` (MicroTime),
   * `q` (Quantity), `o` (IntOrString), `r` (raw JSON) or `x` (a message that wraps a list of strings).
   */
  typeCode: string;
  /** The index of the message in the table, if the value type is `m`. */
  message: number;
  /** Whether the Go field is a pointer. Pointer fields appear in JSON even when they have the zero value. */
  pointer: boolean;
  repeated: boolean;
  /** Whether the field is a map with string keys. */
  map: boolean;
}

/** The fields of a message, keyed by field number. */
type Message = ReadonlyMap<number, FieldType>;

interface Table {
  roots: Map<string, number>;
  /** The API versions that have at least one kind in `roots`. */
  groups: Set<string>;
  lines: string[];
  messages: Map<number, Message>;
}

let table: Table | undefined;

function loadTable(): Table {
  if (table) return table;
  const roots = new Map<string, number>();
  const groups = new Set<string>();
  for (const line of ROOTS.trim().split("\n")) {
    const [apiVersion, kind, number] = line.split(" ");
    roots.set(`${apiVersion} ${kind}`, Number(number));
    groups.add(apiVersion!);
  }
  // Do not trim MESSAGES, because a message without fields is an empty line.
  return table = { roots, groups, lines: MESSAGES.slice(1, -1).split("\n"), messages: new Map() };
}

/** Returns the message index of a kind, or undefined if the kind has no protobuf encoding. */
export function findRootMessage(apiVersion: string, kind: string): number | undefined {
  const { roots } = loadTable();
  return roots.get(`${apiVersion} ${kind}`) ?? roots.get(`* ${kind}`);
}

export function hasProtobufGroup(apiVersion: string): boolean {
  return loadTable().groups.has(apiVersion);
}

export function getMessage(number: number): Message {
  const { lines, messages } = loadTable();
  return messages.getOrInsertComputed(number, () => parseMessage(lines[number] ?? ""));
}

function parseMessage(line: string): Message {
  const fields = new Map<number, FieldType>();
  for (const part of line === "" ? [] : line.split(",")) {
    const [number = "", name = "", code = ""] = part.split(" ");
    const [, prefix = "", typeCode = "", message = ""] = /^([*+%]*)([a-zA-Z])(\d*)$/.exec(code) ?? [];
    fields.set(Number(number), {
      name,
      typeCode,
      message: Number(message),
      pointer: prefix.startsWith("*"),
      repeated: prefix.includes("+"),
      map: prefix.includes("%"),
    });
  }
  return fields;
}
