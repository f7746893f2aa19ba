/** Replays the same writes on both servers and normalizes the resulting watch events. @module */
import { isObject, type JsonObject, type JsonValue, parseJson } from "../../../../shared/base/json/mod.ts";
import { maskAge } from "../differential_reads/compare.ts";
import { gadget } from "../differential_reads/gadget.ts";
import type { ServerClient, ServerPair, TestRequest } from "../differential_reads/pair.ts";

/** API path of the ConfigMaps in the test namespace. */
export const CONFIGMAPS = "/api/v1/namespaces/diff/configmaps";
export const RELEASES = "/apis/convoy.kumodo.io/v1alpha1/namespaces/diff/releases";

/** Builds a manifest for the collection at the API path `base`. */
export function buildManifest(
  base: string,
  name: string,
  labels: JsonObject,
  value: string,
  extraMetadata: JsonObject = {},
) {
  const metadata = { name, labels, ...extraMetadata };
  if (base.endsWith("/gadgets")) {
    return gadget(name, { color: value, size: value.length }, { labels, ...extraMetadata });
  }
  if (base.endsWith("/configmaps")) return { apiVersion: "v1", kind: "ConfigMap", metadata, data: { mark: value } };
  const spec = { cluster: { name: value }, source: { git: { repository: "shop" } } };
  return { apiVersion: "convoy.kumodo.io/v1alpha1", kind: "Release", metadata, spec };
}

const merge = { "content-type": "application/merge-patch+json" };

/** Returns writes that cover entering and leaving selectors, finalizers, no-op patches and recreation. */
export function buildWrites(base: string): TestRequest[] {
  const post = (name: string, labels: JsonObject, value: string, extraMetadata: JsonObject = {}): TestRequest => ({
    method: "POST",
    path: base,
    body: buildManifest(base, name, labels, value, extraMetadata),
  });
  const patch = (name: string, body: JsonObject): TestRequest => ({
    method: "PATCH",
    path: `${base}/${name}`,
    headers: merge,
    body,
  });
  const label = (name: string, on: string | null) => patch(name, { metadata: { labels: { on } } });
  const drop = (name: string): TestRequest => ({ method: "DELETE", path: `${base}/${name}` });
  const spec = (value: string): JsonObject =>
    base.endsWith("/configmaps")
      ? { data: { mark: value } }
      : base.endsWith("/gadgets")
      ? { spec: { color: value } }
      : { spec: { source: { git: { repository: value } } } };
  return [
    post("a", { on: "yes" }, "red"),
    post("b", { on: "no" }, "green"),
    post("ab", {}, "red"),
    label("b", "yes"),
    label("a", null),
    patch("a", spec("green")),
    patch("a", spec("green")),
    patch("ab", spec("blue")),
    label("ab", "yes"),
    drop("b"),
    post("b", { on: "yes" }, "green", { finalizers: ["example.com/hold"] }),
    drop("b"),
    patch("b", { metadata: { annotations: { seen: "true" } } }),
    patch("b", { metadata: { finalizers: null } }),
    drop("a"),
    post("a", { on: "yes" }, "red"),
    patch("a", spec("blue")),
    post("c", { on: "yes" }, "red"),
    label("c", "no"),
    drop("c"),
  ];
}

/** Sends the writes to both servers in order and records each returned resourceVersion as `rv.KEY.INDEX`. */
export async function replayWrites(pair: ServerPair, key: string, requests: readonly TestRequest[]): Promise<void> {
  for (const [i, request] of requests.entries()) await pair.write(request, `${key}.${i}`);
  for (const server of [pair.reference, pair.convoy]) {
    for (const [name, value] of server.variables) {
      if (name.startsWith("rv.") && !/^\d+$/.test(value)) server.variables.delete(name);
    }
  }
}

/** Maps a resourceVersion to its rank among those recorded for a server. `+` marks a version between two ranks. */
export class VersionRanks {
  readonly #known: bigint[];

  constructor(server: ServerClient) {
    const values = [...server.variables].filter(([n, v]) => n.startsWith("rv.") && /^\d+$/.test(v)).map(([, v]) =>
      BigInt(v)
    );
    this.#known = [...new Set(values)].sort((a, b) => a < b ? -1 : 1);
  }

  rank(version: string, exact = true): string {
    if (!/^\d+$/.test(version)) return version;
    const value = BigInt(version);
    const below = this.#known.filter((k) => k <= value).length;
    return `#${below}${exact && this.#known[below - 1] !== value ? "+" : ""}`;
  }
}

/** Parses one line of a watch stream and masks its server-specific values. */
export function normalizeEvent(ranks: VersionRanks, text: string): JsonValue {
  const event = parseJson(text) as JsonObject;
  return normalize(ranks, event, event["type"] !== "BOOKMARK") as JsonValue;
}

/** Replaces resourceVersions with their ranks and masks UIDs, timestamps and continue tokens. */
export function normalize(ranks: VersionRanks, value: unknown, exact: boolean, key = ""): unknown {
  if (Array.isArray(value)) {
    if (key === "cells") return value.map(maskAge);
    return value.map((v) => normalize(ranks, v, exact));
  }
  if (isObject(value)) {
    // Sort the keys, because their order is irrelevant to clients.
    const keys = Object.keys(value).sort();
    return Object.fromEntries(keys.map((k) => [k, normalize(ranks, value[k], exact, k)]));
  }
  if (typeof value !== "string") return value;
  if (key === "resourceVersion") return ranks.rank(value, exact);
  if (key === "uid") return "<uid>";
  if (key === "continue" && value !== "") return "<continue>";
  return value.replace(/\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?Z/g, "<time>")
    .replace(/[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}/g, "<uid>")
    .replace(/(resource version: |current: |\()\d+/g, "$1<rv>");
}
