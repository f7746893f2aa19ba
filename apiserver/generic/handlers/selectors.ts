/** Label and field selectors. @module */
import type { ObjectFilter } from "../contract.ts";
import type { StoredValue } from "../../storage/mod.ts";
import { isObject, type JsonObject } from "../../../shared/base/json/mod.ts";
import { badRequest } from "../errors.ts";
import { goQuote } from "../go_text.ts";
import { parseInt64, parseLabelSelector, type Requirement } from "./label_selector.ts";
import type { ServedResource } from "../registry.ts";

/**
 * Parses a field selector such as `metadata.name=x,spec.a!=b`.
 * @param metadataOnly Selects the error message for built-in kinds that support only the name and namespace.
 * @throws StatusError 400
 */
function parseFieldSelector(text: string, known: ReadonlySet<string>, metadataOnly = false): Requirement[] {
  const requirements: Requirement[] = [];
  for (const term of splitTerms(text).sort()) {
    if (term === "") continue;
    const m = /^(.*?)(!=|==|=)(.*)$/s.exec(term);
    if (!m) throw badRequest(`invalid selector: '${text}'; can't understand '${term}'`);
    // kube-apiserver treats a term with an empty field and value as matching everything.
    if (m[1] === "" && m[3] === "") continue;
    requirements.push({ key: m[1]!, op: m[2] === "!=" ? "!=" : "=", values: [unescapeValue(m[3]!)] });
  }
  for (const { key } of requirements) {
    if (known.has(key)) continue;
    throw badRequest(
      metadataOnly
        ? `${goQuote(key)} is not a known field selector: only "metadata.name", "metadata.namespace"`
        : `field label not supported: ${key}`,
    );
  }
  return requirements;
}

function unescapeValue(text: string): string {
  let out = "";
  for (let i = 0; i < text.length; i++) {
    const c = text[i]!;
    if (c === "\\") {
      const next = text[++i] ?? "";
      if (next !== "\\" && next !== "," && next !== "=") {
        throw badRequest(`invalid field selector: invalid escape sequence: \\${next}`);
      }
      out += next;
    } else if (c === "=") throw badRequest(`invalid field selector: unescaped character in value: ${c.charCodeAt(0)}`);
    else out += c;
  }
  return out;
}

function splitTerms(text: string): string[] {
  const terms: string[] = [];
  let term = "";
  for (let i = 0; i < text.length; i++) {
    if (text[i] === "\\" && i + 1 < text.length) term += text[i]! + text[++i]!;
    else if (text[i] === ",") {
      terms.push(term);
      term = "";
    } else term += text[i];
  }
  terms.push(term);
  return terms;
}

/** Caches long value lists as sets, because they are searched for every object and event. */
const valueSets = new WeakMap<Requirement, ReadonlySet<string>>();

function includesValue(r: Requirement, value: string): boolean {
  if (r.values.length < 10) return r.values.includes(value);
  const set = valueSets.getOrInsertComputed(r, () => new Set(r.values));
  return set.has(value);
}

function matchesLabels(requirements: readonly Requirement[], labels: unknown): boolean {
  const map = isObject(labels) ? labels : {};
  return requirements.every((r) => {
    const has = Object.hasOwn(map, r.key);
    const value = has ? String(map[r.key]) : undefined;
    switch (r.op) {
      case "exists":
        return has;
      case "!":
        return !has;
      case "=":
      case "in":
        return has && includesValue(r, value!);
      case "<":
      case ">": {
        const number = has ? parseInt64(value!) : undefined;
        const bound = parseInt64(r.values[0]!);
        return number !== undefined && bound !== undefined && (r.op === "<" ? number < bound : number > bound);
      }
      default:
        return !has || !includesValue(r, value!);
    }
  });
}

/** Reports whether an object satisfies all field requirements. A missing field is treated as an empty string. */
function matchesFields(requirements: readonly Requirement[], object: JsonObject): boolean {
  return requirements.every((r) => {
    const value = getFieldValue(object, r.key);
    return r.op === "!=" ? value !== r.values[0] : value === r.values[0];
  });
}

function getFieldValue(object: JsonObject, path: string): string {
  let value: unknown = object;
  for (const part of path.split(".")) {
    if (!isObject(value) || !Object.hasOwn(value, part)) return "";
    value = value[part];
  }
  // The `source` selector of an Event matches the component name.
  if (path === "source" && isObject(value)) return String(value.component || object.reportingComponent || "");
  return value === null || typeof value === "object" ? "" : String(value);
}

export interface Selector {
  labels: Requirement[];
  fields: Requirement[];
  /** Substrings that the JSON of a matching object must contain. They allow skipping objects without parsing them. */
  hints: string[];
  /** The name required by a `metadata.name=` term, if any. */
  name?: string;
  filter?: ObjectFilter | undefined;
}

/** Parses the label and field selectors of a request. Returns undefined if it selects all objects. @throws StatusError 400 */
export function parseSelector(
  query: URLSearchParams,
  { kind, version }: ServedResource,
  isTable = false,
): Selector | undefined {
  const labels = parseLabelSelector(query.get("labelSelector") ?? "");
  const kindFields = version.selectable.map((s) => s.replace(/^\./, ""));
  const known = new Set(
    kindFields.includes("metadata.name") ? kindFields : ["metadata.name", "metadata.namespace", ...kindFields],
  );
  const fields = parseFieldSelector(query.get("fieldSelector") ?? "", known, !kind.custom && kindFields.length === 0);
  const filter = kind.def.parseFilter?.(query, isTable);
  if (labels.length === 0 && fields.length === 0 && !filter) return undefined;
  const hints: string[] = [];
  for (const r of labels) {
    if (r.op === "exists" || r.op === "=" || r.op === "in") hints.push(JSON.stringify(r.key) + ":");
    if (r.op === "=") hints.push(JSON.stringify(r.values[0]));
  }
  for (const r of fields) if (r.op === "=" && r.values[0] !== "") hints.push(JSON.stringify(r.values[0]).slice(1, -1));
  for (const r of fields) {
    if (r.op === "!=" && r.values[0] === "" && kind.custom) hints.push(`"${r.key.split(".").at(-1)}":`);
  }
  const name = fields.find((r) => r.key === "metadata.name" && r.op === "=")?.values[0];
  return { labels, fields, hints, filter, ...(name ? { name } : {}) };
}

/** Reports whether the labels in the store's summary of an object match the selector. */
export function matchesSummary({ labels }: Selector, summary: string): boolean {
  return matchesLabels(labels, summary.includes('"labels"') ? JSON.parse(summary).metadata.labels : undefined);
}

/** Reports whether an object matches the selector. `parse` is called only if the JSON text contains all hints. */
export function matchesListSelector(
  selector: Selector | undefined,
  text: string,
  parse: () => JsonObject,
  stored?: StoredValue,
): boolean {
  if (!selector) return true;
  for (const hint of selector.hints) if (!text.includes(hint)) return false;
  if (selector.filter?.(parse, stored) === false) return false;
  if (selector.labels.length === 0 && selector.fields.length === 0) return true;
  const object = parse();
  const labels = isObject(object.metadata) ? object.metadata.labels : undefined;
  return matchesLabels(selector.labels, labels) && matchesFields(selector.fields, object);
}
