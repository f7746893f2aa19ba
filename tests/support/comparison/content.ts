/** The part of a manifest that must be the same whichever tool applies it. @module */
import type { JsonObject, JsonValue } from "../../../shared/base/json/mod.ts";
import { getObject } from "../../../shared/base/json_fields/mod.ts";

/** The labels and annotations with which the tools mark their objects. */
const MARKER =
  /^(argocd\.argoproj\.io\/tracking-id|(kustomize|helm)\.toolkit\.fluxcd\.io\/name(space)?|meta\.helm\.sh\/.*|app\.kubernetes\.io\/managed-by)$/;

export function isToolObject({ apiVersion }: { apiVersion?: unknown }): boolean {
  return /^(argoproj\.io|.*\.fluxcd\.io)\//.test(String(apiVersion));
}

/** Omits the identity, the status, the tools' markers, empty fields, and the default protocol, which Flux adds. */
export function readContent({ kind: _kind, status: _status, metadata, ...fields }: JsonObject): JsonObject {
  const readMap = (name: string): JsonObject =>
    Object.fromEntries(Object.entries(getObject(metadata, name)).filter(([key]) => !MARKER.test(key)));
  const own = { labels: readMap("labels"), annotations: readMap("annotations") };
  return omitEmpty({ ...fields, metadata: own }) as JsonObject;
}

function omitEmpty(value: JsonValue): JsonValue {
  if (Array.isArray(value)) return value.map(omitEmpty);
  if (value === null || typeof value !== "object") return value;
  const entries = Object.entries(value).filter(([key, item]) => key !== "protocol" || item !== "TCP").map((
    [key, item],
  ) => [key, omitEmpty(item!)] as const);
  return Object.fromEntries(
    entries.filter(([, item]) => typeof item !== "object" || Object.keys(item ?? {}).length > 0),
  );
}
