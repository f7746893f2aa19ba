/**
 * Replaces placeholders in a converted Release's `spec.render` with values from the repository's entry point. The entry
 * point is the manifest that a user applied by hand to start Argo CD or Flux. `convoy bootstrap --from` stores its
 * values in a Secret.
 * @module
 */
import { Buffer } from "node:buffer";
import {
  ENTRY_VALUE,
  ENTRY_VALUE_PREFIX,
  ENTRY_VALUES_SUFFIX,
  getEntryValueKey,
  isEntryJsonKey,
  type ReleaseSpec,
} from "../../../api/mod.ts";
import { equalJson, isObject, type JsonValue, parseJson } from "../../../base/json/mod.ts";
import { toYaml, tryParseDocuments } from "../../../base/yaml/mod.ts";
import { createFileError } from "../common/error.ts";
import type { Variable } from "../substitute/mod.ts";
import type { SecretTexts } from "./secret_texts.ts";

type Settings = Partial<ReleaseSpec["render"]>;

/**
 * Returns the settings with each placeholder replaced by its value from the entry point's Secret. Also returns the
 * `variables` without that Secret's keys, for use by `spec.render.substitute`.
 * @throws RenderError
 */
export function resolveEntryValues(
  settings: Settings,
  variables: readonly Variable[] | undefined,
  secrets: SecretTexts,
): { settings: Settings; variables: readonly Variable[] | undefined } {
  const from = settings.substitute?.variablesFrom?.find(({ name }) => name.endsWith(ENTRY_VALUES_SUFFIX));
  if (!from || !variables) return { settings, variables };
  const values = new Map(variables.map(({ name, value }) => [name, value]));

  function read(key: string): string {
    const value = values.get(key);
    if (value !== undefined) return value;
    throw createFileError("", `Secret "${from!.name}" has no key "${key}": run convoy bootstrap --from again`);
  }

  const { substitute, ...resolved } = replaceEntryValues(settings as JsonValue, read, secrets) as Settings;
  // Remove the entry point's Secret from `variablesFrom`, so that the job's digest is the same whether the values are
  // in the spec or in the Secret. Moving them to the Secret then triggers no new render.
  const { variablesFrom = [], ...rest } = substitute!;
  const others = variablesFrom.filter(({ name }) => !name.endsWith(ENTRY_VALUES_SUFFIX));
  const isUnused = others.length === 0 && equalJson(rest, { strategy: "WithVariables", strict: true });
  return {
    settings: isUnused ? resolved : { ...resolved, substitute: { ...rest, ...others[0] && { variablesFrom: others } } },
    variables: variables.filter(({ name }) => !name.startsWith(ENTRY_VALUE_PREFIX)),
  };
}

/**
 * Returns a copy of `root` in which each placeholder is replaced with its value from the entry point, the manifest that
 * was applied by hand to start Argo CD or Flux.
 * @param read returns the value of a key of the Secret that holds the entry point's values
 * @param secrets collects each inserted text, such as a value's base64 form, so that it can be redacted from messages
 */
export function replaceEntryValues(root: JsonValue, read: (key: string) => string, secrets?: SecretTexts): JsonValue {
  function resolve(reference: string): string {
    const text = transform(reference, read);
    secrets?.add(text);
    return text;
  }

  function visit(value: JsonValue, key = ""): JsonValue {
    if (Array.isArray(value)) return value.map((item) => visit(item));
    if (isObject(value)) {
      return Object.fromEntries(Object.entries(value).map(([k, item]) => [visit(k), visit(item, k)]));
    }
    if (String(value).search(ENTRY_VALUE) < 0) return value;
    if (typeof value === "string" && isEntryJsonKey(value)) {
      const computed = parseJson(read(value));
      secrets?.add(computed);
      return computed;
    }
    if (typeof value !== "string") {
      const number = parseNumber(String(value).replace(ENTRY_VALUE, resolve));
      secrets?.add([number, formatFloat(number)]);
      return number;
    }
    // Parse a patch and print it again, because the inserted value may need quotes in its YAML.
    const documents = key === "patch" ? tryParseDocuments(value) : undefined;
    return documents?.every((one) => typeof one === "object")
      ? documents.map((one) => toYaml(visit(one))).join("---\n")
      : value.replace(ENTRY_VALUE, resolve);
  }

  return visit(root);
}

/**
 * Returns the value for a placeholder. If a template has transformed the placeholder, by upper-casing it, encoding it
 * in base64 or printing it as a float, the value is transformed in the same way.
 */
function transform(reference: string, read: (key: string) => string): string {
  if (reference.endsWith("e+14") && /^\d/.test(reference)) {
    return formatFloat(parseNumber(read(getEntryValueKey(String(Number(reference))))));
  }
  if (/^\d/.test(reference) || reference.startsWith(ENTRY_VALUE_PREFIX)) return read(getEntryValueKey(reference));
  if (reference.startsWith(ENTRY_VALUE_PREFIX.toUpperCase())) return read(reference.toLowerCase()).toUpperCase();
  return Buffer.from(read(getEntryValueKey(atob(reference)))).toString("base64");
}

function parseNumber(text: string): JsonValue {
  return tryParseDocuments(text)?.[0] ?? text;
}

/** Formats a number as a Helm template prints it, for example 1000000 as `1e+06`. */
function formatFloat(value: JsonValue): string {
  const number = Number(value);
  return Math.abs(number) >= 1e6 ? number.toExponential().replace(/\+(\d)$/, "+0$1") : String(value);
}
