/** Compares rendered Secrets with live ones, which have no `stringData`. @module */
import { Buffer } from "node:buffer";
import type { Unstructured } from "../../../kube/client/mod.ts";

/** Replaces the values of a stored Secret that were rotated on the cluster. */
export function withLiveValues(stored: Unstructured, live: Unstructured | undefined): Unstructured {
  const values = secretData(live);
  const entries = [...secretData(stored)];
  if (entries.every(([key, value]) => (values.get(key) ?? value) === value)) return stored;
  const { stringData: _, ...rest } = stored;
  return { ...rest, data: Object.fromEntries(entries.map(([key, value]) => [key, `${values.get(key) ?? value}`])) };
}

/** Returns a Secret's values in base64. */
export function secretData(secret: Unstructured | undefined): Map<string, unknown> {
  const values = new Map(Object.entries(secret?.data ?? {}));
  for (const [key, text] of Object.entries(secret?.stringData ?? {})) {
    values.set(key, Buffer.from(`${text}`).toString("base64"));
  }
  return values;
}
