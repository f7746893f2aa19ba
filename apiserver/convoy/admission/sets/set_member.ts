/** Rejects a change that would make a Release deploy or stop deploying only until its ReleaseSet reverts it. @module */
import { GROUP, RELEASE_SET, SET_ITEM } from "../../../../shared/api/mod.ts";
import { getObject, getString } from "../../../../shared/base/json_fields/mod.ts";
import type { JsonObject } from "../../../../shared/base/json/mod.ts";
import { type AdmissionRequest, forbidden } from "../../../generic/mod.ts";
import type { Storage } from "../../../storage/mod.ts";

/** The field manager of the ReleaseSet controller, whose user name depends on the installation. */
export const SET_MANAGER = "convoy-releaseset";
/** The fields that only the set may change, with their defaults. */
const SET_FIELDS = Object.entries({ observeOnly: false, syncPolicy: "Automatic" });
/** The label of a set whose name is too long for one. It starts with the beginning of that name. */
const TRUNCATED_LABEL = /^(.+)-[0-9a-f]{10}$/;

/**
 * Guards against a mistake, and is not a permission check: a user may also remove the Release from its set.
 * @throws StatusError 403
 */
export async function checkSetMember(
  storage: Storage,
  release: JsonObject,
  old: JsonObject,
  { fieldManager, namespace, resource }: AdmissionRequest,
): Promise<void> {
  const getLabels = (object: JsonObject) => getObject(object, "metadata", "labels");
  const labels = getLabels(release);
  const set = getString(labels, RELEASE_SET);
  if (!set || set !== getLabels(old)[RELEASE_SET] || fieldManager === SET_MANAGER) return;
  const spec = getObject(release, "spec");
  const before = getObject(old, "spec");
  const changed = SET_FIELDS.filter(([field, unset]) => (spec[field] ?? unset) !== (before[field] ?? unset));
  if (changed.length === 0 || !await hasSet(storage, `/${GROUP}/releasesets/${namespace}/`, set)) return;
  const item = getString(labels, SET_ITEM);
  const cluster = getString(spec, "cluster", "name");
  const values = changed.map(([field, unset]) => `${field}: ${spec[field] ?? unset}`).join(", ");
  throw forbidden(
    { group: GROUP, resource },
    getString(release, "metadata", "name"),
    `ReleaseSet ${set} manages ${changed.map(([field]) => `spec.${field}`).join(" and ")} of this Release. ` +
      "Change the set's template, or append this entry to its spec.overrides: " +
      `{clusters: {names: [${cluster}]}, ${item ? `items: [${item}], ` : ""}spec: {${values}}}. ` +
      `If the set no longer selects the Release, remove the label ${RELEASE_SET} first`,
  );
}

async function hasSet(storage: Storage, prefix: string, label: string): Promise<boolean> {
  if (await storage.get(prefix + label)) return true;
  const start = TRUNCATED_LABEL.exec(label)?.[1];
  return start !== undefined && (await storage.list(prefix + start, { limit: 1 })).items.length > 0;
}
