/** Reads another tool's object and tracks which fields were read, so that no field is dropped silently. @module */
import { isObject, type JsonObject, type JsonValue } from "../base/json/mod.ts";

/** An object cannot be converted. The message states the cause and the fix, and contains no Secret data. */
export class ConversionError extends Error {
  override readonly name = "ConversionError";
}

/**
 * What a finding can lead to.
 * - `DataLoss`: objects or their data can be deleted.
 * - `Deployment`: something else can be deployed, at another time, or without a check.
 * - `Alerts`: a notification can be lost or different.
 * - `Minor`: none of these can happen.
 */
export type Impact = "DataLoss" | "Deployment" | "Alerts" | "Minor";

/** A field that is not carried over, or a note. */
export interface Remark {
  /** Unset for a note about the whole object. */
  path?: string | undefined;
  reason: string;
  impact: Impact;
}

export type DroppedField = Remark & { path: string };

interface Usage {
  /** Paths that were read completely. */
  read: Set<string>;
  /** Paths of which some descendant was read. */
  entered: Set<string>;
  dropped: DroppedField[];
  notes: Remark[];
}

/**
 * A position in an object. A `path` argument is relative and dotted, such as `sourceRef.name`, and "" is the position
 * itself. Null counts as unset. The typed getters mark a field as carried over.
 * @throws ConversionError from a getter if the field has another type
 */
export class Fields {
  constructor(
    private readonly node: JsonValue | undefined,
    readonly path: string = "",
    private readonly usage: Usage = { read: new Set(), entered: new Set(), dropped: [], notes: [] },
  ) {}

  /** Returns a nested position, whether or not it is set. */
  at(path: string): Fields {
    return path === "" ? this : path.split(".").reduce<Fields>((parent, key) => parent.key(key), this);
  }

  /** Like {@link at}, for one key that may contain dots. */
  key(key: string): Fields {
    const { node, path, usage } = this;
    if (node !== undefined && node !== null && !isObject(node)) throw new ConversionError(`${path} must be a map`);
    usage.entered.add(path);
    const child = isObject(node) && Object.hasOwn(node, key) ? node[key] : undefined;
    return new Fields(child, /^[\w-]+$/.test(key) ? `${path}${path && "."}${key}` : `${path}["${key}"]`, usage);
  }

  /** Returns a value without marking it as carried over. */
  peek(path = ""): JsonValue | undefined {
    return this.at(path).node ?? undefined;
  }

  has(path = ""): boolean {
    return this.peek(path) !== undefined;
  }

  /** Returns a value of any type, and marks everything in it as carried over. */
  value(path = ""): JsonValue | undefined {
    const field = this.at(path);
    this.usage.read.add(field.path);
    return field.peek();
  }

  /** Returns undefined for an empty string too, as Go programs do not distinguish it from an unset one. */
  string(path = ""): string | undefined {
    return this.#typed(path, "a string", (v) => typeof v === "string") || undefined;
  }

  requireString(path = ""): string {
    const value = this.string(path);
    if (value === undefined) throw new ConversionError(`${this.at(path).path} is not set`);
    return value;
  }

  boolean(path = ""): boolean | undefined {
    return this.#typed(path, "true or false", (v) => typeof v === "boolean");
  }

  number(path = ""): number | undefined {
    return this.#typed(path, "a number", (v) => typeof v === "number");
  }

  object(path = ""): JsonObject | undefined {
    return this.#typed(path, "a map", isObject);
  }

  strings(path = ""): string[] {
    return this.items(path).flatMap((item) => item.string() ?? []);
  }

  stringMap(path = ""): Record<string, string> | undefined {
    const map = this.object(path);
    return map && Object.fromEntries(Object.keys(map).map((key) => [key, this.at(path).key(key).string() ?? ""]));
  }

  /** Returns the positions of a list's items, whose fields are tracked individually. */
  items(path = ""): Fields[] {
    const field = this.at(path);
    const list = field.node ?? [];
    if (!Array.isArray(list)) throw new ConversionError(`${field.path} must be a list`);
    this.usage.entered.add(field.path);
    return list.map((item, i) => new Fields(item, `${field.path}[${i}]`, this.usage));
  }

  /** Marks fields as carried over because Convoy behaves the same without them. */
  ignore(...paths: string[]): void {
    for (const path of paths) this.value(path);
  }

  /** Reports a field, if it is set, as not carried over for a specific reason. */
  drop(path: string, reason: string, impact: Impact = "Deployment"): void {
    if (this.value(path) !== undefined) this.usage.dropped.push({ path: this.at(path).path, reason, impact });
  }

  /** Reports a loss that has no field in this object, such as an implicit default. `subject` is shown as the path. */
  report(subject: string, reason: string, impact: Impact = "Deployment"): void {
    this.usage.dropped.push({ path: subject, reason, impact });
  }

  /** Adds information for the user about a field that is carried over. */
  note(path: string, message: string, impact: Impact = "Deployment"): void {
    this.usage.notes.push({ path: this.at(path).path, reason: message, impact });
  }

  get notes(): readonly Remark[] {
    return this.usage.notes;
  }

  /** Rejects the object because of a field. */
  fail(path: string, message: string): never {
    throw new ConversionError(`${this.at(path).path}: ${message}`);
  }

  /** Returns the fields that were dropped explicitly, and those that were never read. */
  listDropped(): DroppedField[] {
    const unread = this.#listUnread().map((path): DroppedField => ({
      path,
      reason: "Convoy has no equivalent",
      impact: "Deployment",
    }));
    return [...this.usage.dropped, ...unread];
  }

  #listUnread(): string[] {
    const { node, path, usage } = this;
    if (node === undefined || node === null || usage.read.has(path)) return [];
    if (!usage.entered.has(path)) return [path];
    const children = isObject(node) ? Object.keys(node).map((key) => this.key(key)) : this.items();
    return children.flatMap((child) => child.#listUnread());
  }

  #typed<T extends JsonValue>(path: string, type: string, matches: (value: JsonValue) => value is T): T | undefined {
    const value = this.value(path);
    if (value === undefined || matches(value)) return value;
    throw new ConversionError(`${this.at(path).path} must be ${type}`);
  }
}
