/** Resolves the references to an entry point's values in the settings of a converted Release. @module */
import { Buffer } from "node:buffer";
import { ENTRY_VALUE, ENTRY_VALUE_PREFIX, ENTRY_VALUES_SUFFIX, type ReleaseSpec } from "../../../api/mod.ts";
import { isObject, type JsonValue } from "../../../base/json/mod.ts";
import { toYaml, tryParseDocuments } from "../../../base/yaml/mod.ts";
import { createFileError } from "../common/error.ts";
import type { Variable } from "../substitute/mod.ts";
import type { SecretTexts } from "./secret_texts.ts";

type Settings = Partial<ReleaseSpec["render"]>;

/** Returns the resolved settings, and the variables that remain for `substitute`. @throws RenderError */
export function resolveEntryValues(
  settings: Settings,
  variables: readonly Variable[] | undefined,
  secrets: SecretTexts,
): { settings: Settings; variables: readonly Variable[] | undefined } {
  const from = settings.substitute?.variablesFrom?.find(({ name }) => name.endsWith(ENTRY_VALUES_SUFFIX));
  if (!from || !variables) return { settings, variables };
  const values = new Map(variables.map(({ name, value }) => [name, value]));

  function resolve(reference: string): string {
    const isEncoded = !reference.toLowerCase().startsWith(ENTRY_VALUE_PREFIX);
    const key = isEncoded ? atob(reference) : reference.toLowerCase();
    const value = values.get(key);
    if (value === undefined) {
      throw createFileError("", `Secret "${from!.name}" has no key "${key}": run convoy bootstrap --from again`);
    }
    const text = isEncoded ? Buffer.from(value).toString("base64") : reference === key ? value : value.toUpperCase();
    secrets.add(text);
    return text;
  }

  function visit(value: JsonValue, key = ""): JsonValue {
    if (Array.isArray(value)) return value.map((item) => visit(item));
    if (isObject(value)) {
      return Object.fromEntries(Object.entries(value).map(([k, item]) => [visit(k), visit(item, k)]));
    }
    if (typeof value !== "string" || value.search(ENTRY_VALUE) < 0) return value;
    // The value may need quotes inside the YAML of a patch.
    const documents = key === "patch" ? tryParseDocuments(value) : undefined;
    return documents?.every((one) => typeof one === "object")
      ? documents.map((one) => toYaml(visit(one))).join("---\n")
      : value.replace(ENTRY_VALUE, resolve);
  }

  return {
    settings: visit(settings as JsonValue) as Settings,
    variables: variables.filter(({ name }) => !name.startsWith(ENTRY_VALUE_PREFIX)),
  };
}
