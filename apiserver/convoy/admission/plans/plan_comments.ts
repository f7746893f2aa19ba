/** Keeps a user from reading diffs in a pull request comment that they may not read themselves. @module */
import { RELEASES } from "../../../../shared/api/mod.ts";
import { asArray, getObject } from "../../../../shared/base/json_fields/mod.ts";
import { equalJson, isObject, type JsonObject } from "../../../../shared/base/json/mod.ts";
import type { Permission } from "../permissions.ts";

/**
 * Returns the permissions required to create or update a Notification that posts plans on pull requests. Plans contain
 * diffs, so the user needs `get` on `releases/diff` in each namespace whose plans are posted. An update needs no
 * permission if it leaves `type`, `secretRef` and `commitStatus` unchanged.
 */
export function listCommentPermissions(object: JsonObject, old: JsonObject | undefined): Permission[] {
  const spec = getObject(object, "spec");
  const before = getObject(old ?? {}, "spec");
  const { plans } = getObject(spec, "commitStatus");
  const isSame = ["type", "secretRef", "commitStatus"].every((field) => equalJson(spec[field], before[field]));
  if (!isObject(plans) || isSame) return [];
  const why = "spec.commitStatus.plans posts the diffs of Releases";
  const own: Permission = { verb: "get", resource: RELEASES.plural, subresource: "diff", name: "", why };
  const others = new Set(asArray(plans["namespaces"]).filter((namespace) => typeof namespace === "string"));
  return [own, ...[...others].map((namespace) => ({ ...own, namespace: namespace === "*" ? "" : namespace }))];
}
