/** Rejects a source whose URL names a host that its namespace may not use. @module */
import { GROUP } from "../../../shared/api/mod.ts";
import { getString } from "../../../shared/base/json_fields/mod.ts";
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import { HostDeniedError } from "../../../shared/base/net/mod.ts";
import { findQuota, type NamespaceLimits } from "../../../shared/role/mod.ts";
import { type AdmissionRequest, forbidden } from "../../generic/mod.ts";
import { isSnapshot } from "./quotas.ts";

/**
 * Checks a new or changed `spec.url` by its host alone. The fetch checks ports, addresses and redirects.
 * @throws StatusError 403
 */
export function checkSourceHost(
  limits: NamespaceLimits | undefined,
  object: JsonObject,
  old: JsonObject | undefined,
  { kind, resource, namespace = "" }: AdmissionRequest,
): void {
  const getUrl = (source: JsonObject): string => getString(source, "spec", "url");
  const text = getUrl(object);
  // A snapshot copies the URL of an existing source, and reports a denial in its own status.
  if (findQuota(kind)?.name !== "maxSources" || old && getUrl(old) === text || isSnapshot(object)) return;
  try {
    limits?.getHostPolicy(namespace)?.checkUrl(text);
  } catch (error) {
    if (!(error instanceof HostDeniedError)) throw error;
    const name = getString(object, "metadata", "name");
    throw forbidden({ group: GROUP, resource }, name, `spec.url: ${error.message}`);
  }
}
