/** Kubernetes uses the claim templates of a StatefulSet only for claims that do not exist yet. @module */
import { getField, getItems } from "../../../base/json_fields/mod.ts";
import type { Unstructured } from "../../../kube/client/mod.ts";
import { hasFields } from "../../drift/mod.ts";

export const RESIZE_CLAIMS = "the existing claims do not change, so resize or replace them manually";

export function listClaimTemplates({ apiVersion, kind, spec }: Unstructured): Map<unknown, unknown> {
  const templates = apiVersion === "apps/v1" && kind === "StatefulSet" ? getItems(spec, "volumeClaimTemplates") : [];
  return new Map(templates.map((template) => [getField(template, "metadata", "name"), getField(template, "spec")]));
}

/** Whether `after` changes the spec of a claim template that `before` already has. */
export function changesExistingClaims(before: Unstructured, after: Unstructured): boolean {
  const existing = listClaimTemplates(before);
  return listClaimTemplates(after).entries()
    .some(([name, spec]) => existing.has(name) && !hasFields(existing.get(name), spec));
}
