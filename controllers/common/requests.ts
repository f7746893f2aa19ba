/** Helpers for sending requests. @module */
import { equalJson } from "../../shared/base/json/mod.ts";
import type { KubeClient, KubeObject, Resource } from "../../shared/kube/client/mod.ts";

/** Writes the status if it changed and returns the stored object. @throws StatusError Conflict if `object` is stale */
export async function updateStatus<T extends KubeObject & { status?: unknown }>(
  client: KubeClient,
  resource: Resource,
  object: T,
  status: T["status"],
  signal: AbortSignal,
): Promise<T> {
  if (equalJson(status, object.status ?? {})) return object;
  return await client.update<T>(resource, { ...object, status }, { subresource: "status", signal });
}
