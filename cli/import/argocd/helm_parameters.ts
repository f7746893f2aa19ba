/** Converts Helm parameters, which Argo CD passes as `--set` and `--set-string`, to values. @module */
import { isObject, type JsonObject, type JsonValue, setKey } from "../../../shared/base/json/mod.ts";
import type { Expand } from "./build_environment.ts";
import type { Fields } from "../fields.ts";
import { isSet } from "./values.ts";
import { removeEscapes } from "../../../shared/render/pipeline/mod.ts";

/** Helm's limit. */
const MAX_INDEX = 65_536;

/** Sets the parameters in `values`. As in Helm, string parameters are applied last. */
export function applyParameters(helm: Fields, values: JsonObject, expand: Expand): void {
  const isString = (parameter: Fields): number => Number(parameter.boolean("forceString") ?? false);
  for (const parameter of helm.items("parameters").toSorted((a, b) => isString(a) - isString(b))) {
    const text = expand(parameter.at("value"));
    const parse = (item: string): JsonValue =>
      isString(parameter) ? removeEscapes(item) : typed(removeEscapes(item), parameter);
    const value = /^\{.*\}$/s.test(text) ? split(text.slice(1, -1), ",").map(parse) : parse(text);
    const steps = parseName(parameter);
    let parent: JsonObject | JsonValue[] = values;
    for (const [index, step] of steps.entries()) {
      const next = steps[index + 1];
      let child = Object.hasOwn(parent, step) ? (parent as JsonObject)[step]! : null;
      if (next === undefined) child = value;
      else if (typeof next === "string") child = isObject(child) ? child : {};
      else if (!Array.isArray(child)) {
        child = [];
        if (isSet(helm, "valueFiles")) {
          parameter.drop("name", "if a values file sets this list, Convoy replaces the list instead of one item");
        }
      }
      if (Array.isArray(parent)) {
        while (parent.length < Number(step)) parent.push(null);
        parent[Number(step)] = child;
      } else setKey(parent, String(step), child);
      parent = child as JsonObject | JsonValue[];
    }
  }
}

function parseName(parameter: Fields): (string | number)[] {
  return split(parameter.string("name") ?? "", ".").flatMap((segment) => {
    const [, key, indexes] = /^((?:[^\\[=,]|\\.)+)((?:\[\d+\])*)$/s.exec(segment) ?? [];
    const numbers = (indexes?.match(/\d+/g) ?? []).map(Number);
    if (key === undefined || numbers.some((index) => index > MAX_INDEX)) {
      parameter.fail("name", "must be a path such as image.tag or args[0]");
    }
    return [removeEscapes(key), ...numbers];
  });
}

/** Splits text at each separator that no backslash escapes. */
function split(text: string, separator: string): string[] {
  const parts = [""];
  for (const [token] of text.matchAll(/\\?./gs)) {
    if (token === separator) parts.push("");
    else parts[parts.length - 1] += token;
  }
  return parts;
}

function typed(text: string, parameter: Fields): JsonValue {
  if (/^(true|false|null)$/i.test(text)) return JSON.parse(text.toLowerCase());
  if (!/^(0|[1-9]\d*|[-+]\d+)$/.test(text)) return text;
  if (Math.abs(Number(text)) < 1e6) return Number(text);
  // Helm reads a number in values as a float, which a template prints as 1e+06.
  parameter.drop("value", "an integer of seven or more digits becomes a string: check the rendered objects");
  return text;
}
