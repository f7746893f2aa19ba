/** Restricts `spec.hub`, which gives a Release the permissions of a ServiceAccount in the hub. @module */
import { GROUP, HUB_SERVICE_ACCOUNT, RELEASE_SET } from "../../../shared/api/mod.ts";
import { equalJson, isObject, type JsonObject } from "../../../shared/base/json/mod.ts";
import { getObject, getString, objectItems } from "../../../shared/base/json_fields/mod.ts";
import { type AdmissionRequest, forbidden } from "../../generic/mod.ts";
import type { Permission } from "./permissions.ts";

/** These fields cannot make the Release write anything that its source has not contained. */
const OPERATIONAL_FIELDS = new Set(["suspend", "desiredState", "lifecycle", "pin", "interval", "timeout"]);

/**
 * Returns `impersonate` on the hub ServiceAccount, if the write changes what a Release does with it.
 * @throws StatusError 403 for a Release of a ReleaseSet, whose writer is the controller and not the set's author
 */
export function listHubPermissions(
  release: JsonObject,
  old: JsonObject | undefined,
  { user, namespace, resource }: AdmissionRequest,
): Permission[] {
  const spec = getObject(release, "spec");
  const before = getObject(old ?? {}, "spec");
  if (!isObject(spec["hub"])) return [];
  const metadata = getObject(release, "metadata");
  if (getObject(metadata, "labels")[RELEASE_SET] !== undefined) {
    const cause = `a Release of a ReleaseSet (label ${RELEASE_SET}) cannot have spec.hub`;
    throw forbidden({ group: GROUP, resource }, getString(metadata, "name"), cause);
  }
  const name = getString(spec["hub"], "serviceAccountName") || HUB_SERVICE_ACCOUNT;
  if (user.name === `system:serviceaccount:${namespace}:${name}`) return [];
  const changed = Object.keys({ ...before, ...spec }).find((field) =>
    field === "mutations"
      ? objectItems(spec[field]).some((m) => !objectItems(before[field]).some((b) => equalJson(m, b)))
      : !OPERATIONAL_FIELDS.has(field) && !equalJson(spec[field], before[field])
  );
  if (!changed) return [];
  const why = `spec.hub acts as ServiceAccount "${name}"`;
  return [{ verb: "impersonate", group: "", resource: "serviceaccounts", name, why }];
}
