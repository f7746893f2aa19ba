/** Parses the version entries of a chart index and selects a version. @module */
import { isObject, type JsonValue } from "../../../shared/base/json/mod.ts";
import { findHighestVersion, parseVersion } from "../../../shared/base/semver/mod.ts";

export interface ChartVersion {
  version: string;
  /** URL of the chart archive, which may be relative to the repository. */
  url: string;
  /** Digest of the archive as `sha256:HEX`. Many indexes omit it. */
  digest?: string;
  /** Publication time in epoch milliseconds, or 0 if unknown. */
  created: number;
  /** Why the entry is invalid. Such a version can be selected but not fetched. */
  problem?: string;
}

/** Parses one index entry. Returns an error message if the entry is invalid. */
export function parseIndexEntry(value: JsonValue | undefined): ChartVersion | string {
  if (value === undefined) return "the entry is invalid YAML or too long";
  if (!isObject(value)) return "the entry is not a map";
  const version = typeof value["version"] === "number" ? String(value["version"]) : value["version"];
  if (typeof version !== "string" || version === "") return "the entry has no version";
  if (!parseVersion(version)) return `"${version.slice(0, 40)}" is not a valid version`;
  const urls = value["urls"];
  const url = Array.isArray(urls) ? urls[0] : undefined;
  if (typeof url !== "string" || url === "") return `version ${version} has no urls`;
  const hex = typeof value["digest"] === "string" ? value["digest"].replace(/^sha256:/, "").toLowerCase() : "";
  const created = typeof value["created"] === "string" ? Date.parse(value["created"]) : NaN;
  return {
    version,
    url,
    ...(/^[0-9a-f]{64}$/.test(hex) ? { digest: `sha256:${hex}` } : {}),
    created: Number.isNaN(created) ? 0 : created,
  };
}

/** Returns the best match for a version or range, or undefined if no version matches. */
export function selectVersion(versions: readonly ChartVersion[], reference: string): ChartVersion | undefined {
  // An index may list a version twice; Helm takes the first.
  const byName = new Map<string, ChartVersion>();
  for (const version of versions) {
    if (!byName.has(version.version) || byName.get(version.version)!.problem) byName.set(version.version, version);
  }
  const created = (name: string) => byName.get(name)!.created;
  const name = findHighestVersion(byName.keys(), reference, (a, b) => created(a) - created(b));
  return name === undefined ? undefined : byName.get(name);
}
