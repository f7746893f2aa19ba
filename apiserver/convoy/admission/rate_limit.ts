/** Keeps the rate limit that version 0.1.0 stored in a Cluster by default. @module */
import { RATE_LIMIT_FALLBACKS } from "../../../shared/api/mod.ts";
import { getObject } from "../../../shared/base/json_fields/mod.ts";
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import type { AdmissionRequest } from "../../generic/mod.ts";

const FIELDS = ["qps", "burst"] as const;
const FIX = `to let Convoy adapt to the cluster's load, patch the Cluster with {"spec":{"qps":null,"burst":null}}`;

/**
 * Restores the former defaults if a manifest omits them, because it never contained them. A replace would otherwise
 * remove them, as would an apply that took over the fields of the Cluster's creator. A patch can remove them.
 */
export function preserveRateLimit(cluster: JsonObject, old: JsonObject | undefined, request: AdmissionRequest): void {
  const spec = getObject(cluster, "spec");
  const before = getObject(old ?? {}, "spec");
  const omitted = FIELDS.filter((field) => spec[field] === undefined);
  if (request.isManifest && omitted.length > 0 && omitted.every((f) => before[f] === RATE_LIMIT_FALLBACKS[f])) {
    cluster["spec"] = { ...spec, ...Object.fromEntries(omitted.map((field) => [field, before[field]!])) };
    if (omitted.length === FIELDS.length) request.warnOnSuccess?.(`spec.qps and spec.burst were preserved: ${FIX}`);
  } else if (before["qps"] !== undefined && spec["qps"] === undefined && spec["burst"] !== undefined) {
    request.warnOnSuccess?.(`spec.burst still limits requests to ${RATE_LIMIT_FALLBACKS.qps} per second: ${FIX}`);
  }
}
