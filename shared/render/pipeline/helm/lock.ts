import { canonicalJson, isObject, type JsonObject, type JsonValue } from "../../../base/json/mod.ts";
import { scalarToString } from "./dependencies.ts";
import { sha256 } from "../../artifact/mod.ts";

/**
 * Reports whether a lock file is up to date, using the same check as `helm dependency build`.
 * @param isV1 whether the chart has `apiVersion: v1`, in which case Helm 2 may have written the lock
 */
export function isLockCurrent(declared: readonly JsonObject[], lock: JsonObject, isV1: boolean): boolean {
  const locked = Array.isArray(lock["dependencies"]) ? lock["dependencies"].filter(isObject) : [];
  // Helm resolves repository aliases to URLs before hashing. The lock file contains those URLs.
  const resolved = declared.map((d, i) =>
    /^(@|alias:)/.test(scalarToString(d["repository"]))
      ? { ...d, repository: scalarToString(locked[i]?.["repository"]) }
      : d
  );
  const digest = scalarToString(lock["digest"]);
  return digest === computeDigest(`[${encodeList(resolved)},${encodeList(locked)}]`) ||
    isV1 && digest === computeDigest(`{"dependencies":${encodeList(declared)}}`);
}

function computeDigest(text: string): string {
  return `sha256:${sha256(text)}`;
}

function encodeList(dependencies: readonly JsonObject[]): string {
  return `[${dependencies.map(encode).join()}]`;
}

/** Reproduces Go's JSON encoding of Helm's Dependency type, including field order, omitted fields and HTML escaping. */
function encode(dependency: JsonObject): string {
  const { name, version, repository, condition, tags, enabled, alias } = dependency;
  const list = (value: JsonValue | undefined) => Array.isArray(value) && value.length > 0 ? value : undefined;
  const fields: [string, JsonValue | undefined][] = [
    ["name", scalarToString(name)],
    ["version", scalarToString(version) || undefined],
    ["repository", scalarToString(repository)],
    ["condition", scalarToString(condition) || undefined],
    ["tags", list(tags)?.map(scalarToString)],
    ["enabled", enabled === true || undefined],
    ["import-values", list(dependency["import-values"])],
    ["alias", scalarToString(alias) || undefined],
  ];
  const text = fields.flatMap(([key, value]) => value === undefined ? [] : `"${key}":${canonicalJson(value)}`).join();
  return `{${text}}`.replace(/[<>&\u2028\u2029]/g, (c) => `\\u${c.charCodeAt(0).toString(16).padStart(4, "0")}`);
}
