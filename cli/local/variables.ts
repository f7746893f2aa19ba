/** Reads the substitution variables of `convoy render`. @module */
import { Buffer } from "node:buffer";
import { describeReadError, readTextFile } from "../../shared/base/text/mod.ts";
import { isObject, type JsonObject, type JsonValue } from "../../shared/base/json/mod.ts";
import { decodeVariable, separateDocuments, type Variable } from "../../shared/render/pipeline/mod.ts";
import { parseDocuments, YamlError } from "../../shared/base/yaml/mod.ts";
import { UsageError } from "../common/output.ts";

/**
 * Returns the variables from `files` followed by the `NAME=VALUE` pairs. Later entries take precedence. A file contains
 * either a map or the ConfigMap and Secret manifests that `spec.render.substitute` would reference.
 * @throws UsageError
 */
export async function readVariables(files: readonly string[], pairs: readonly string[]): Promise<Variable[]> {
  const read = await Promise.all(files.map(readVariablesFile));
  return [...read.flat(), ...pairs.map(parsePair)];
}

function parsePair(pair: string): Variable {
  const at = pair.indexOf("=");
  if (at > 0) return { name: pair.slice(0, at), value: pair.slice(at + 1) };
  throw new UsageError(`Cannot set the variable "${pair}": --set-var takes NAME=VALUE`);
}

async function readVariablesFile(file: string): Promise<Variable[]> {
  try {
    const text = await readTextFile(file);
    return parseDocuments(separateDocuments(text), { file, keepText: true }).flatMap(({ value }) => {
      if (!isObject(value)) throw new UsageError(`Cannot read variables: "${file}" must contain a YAML map`);
      return extractVariables(value, file);
    });
  } catch (error) {
    if (error instanceof UsageError) throw error;
    throw new UsageError(
      `Cannot read variables: ${error instanceof YamlError ? "" : `"${file}": `}${describeReadError(error)}`,
    );
  }
}

function extractVariables(map: JsonObject, file: string): Variable[] {
  const read = (data: JsonValue | undefined) =>
    Object.entries(isObject(data) ? data : {}).map(([name, value]): Variable => {
      if (typeof value !== "object") return { name, value: String(value) };
      throw new UsageError(`Cannot read variables: "${name}" in "${file}" must be a string, number or boolean`);
    });
  if (map.apiVersion === undefined) return read(map);
  if (map.kind !== "Secret") return read(map.data);
  const decoded = Object.entries(isObject(map.data) ? map.data : {}).map(([name, value]) =>
    decodeVariable(name, Buffer.from(String(value ?? ""), "base64"), `the key "${name}" in ${file}`)
  );
  return [...decoded, ...read(map.stringData)];
}
