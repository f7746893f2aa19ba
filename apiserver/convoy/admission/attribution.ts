/**
 * Treats a direct write to a pin, mutation, lifecycle request or approval like a request to its subresource: it needs
 * the same permission, and the server records the user and the time.
 * @module
 */
import { equalJson, isObject, type JsonObject, type JsonValue } from "../../../shared/base/json/mod.ts";
import { getObject, objectItems } from "../../../shared/base/json_fields/mod.ts";
import type { Permission } from "./permissions.ts";

interface Author {
  by: string;
  at: string;
}

/** Sets `by` and `at` in the object's requests, and returns the permissions that its changes need. */
export function attributeRequests(
  kind: string,
  object: JsonObject,
  old: JsonObject | undefined,
  author: Author,
): Permission[] {
  if (!isObject(object["spec"])) return [];
  // Parts of the object may be shared with a cache, so they are copied instead of changed.
  const spec = { ...object["spec"] };
  const before = getObject(old ?? {}, "spec");
  const permissions: Permission[] = [];
  const need = (field: string, subresource: string, verb: string): void =>
    void permissions.push({
      verb,
      subresource,
      why: `changing spec.${field} needs the permission to ${verb} the subresource ${subresource}`,
    });

  /** Keeps the recorded author of an unchanged request. */
  function attribute(value: JsonValue, stored: JsonValue | undefined, onChanged: () => void): JsonValue {
    if (!isObject(value)) return value;
    const content = ({ by: _by, at: _at, ...rest }: JsonObject): JsonObject => rest;
    if (isObject(stored) && equalJson(content(value), content(stored))) return stored;
    onChanged();
    return { ...value, ...author };
  }

  /** Like `attribute`, but also accepts a list with one request for each step, or for each check of a step. */
  function attributeEach(value: JsonValue, stored: JsonValue | undefined, onChanged: () => void): JsonValue {
    if (!Array.isArray(value)) return attribute(value, stored, onChanged);
    return value.map((entry) => {
      const previous = objectItems(stored).find(({ step, check }) =>
        isObject(entry) && step === entry["step"] && check === entry["check"]
      );
      return attribute(entry, previous, onChanged);
    });
  }

  if (kind === "Release") {
    const { pin, lifecycle, mutations } = spec;
    const stored = objectItems(before["mutations"]);
    if (pin) spec["pin"] = attribute(pin, before["pin"], () => need("pin", "pin", "update"));
    else if (before["pin"]) need("pin", "pin", "delete");
    if (lifecycle) {
      spec["lifecycle"] = attribute(lifecycle, before["lifecycle"], () => need("lifecycle", "lifecycle", "create"));
    }
    if (Array.isArray(mutations)) {
      spec["mutations"] = mutations.map((mutation) => {
        const previous = stored.find(({ name }) => isObject(mutation) && name === mutation["name"]);
        return attribute(mutation, previous, () => need("mutations", "mutations", "update"));
      });
    }
    const names = new Set(objectItems(mutations).map(({ name }) => name));
    if (stored.some(({ name }) => !names.has(name))) need("mutations", "mutations", "delete");
  } else if (kind === "ReleaseSet") {
    const { approvals, pins, fixes } = spec;
    if (isObject(approvals)) {
      spec["approvals"] = Object.fromEntries(
        Object.entries(approvals).map(([key, value]) => [
          key,
          attributeEach(value, getObject(before, "approvals")[key], () => need("approvals", "approve", "create")),
        ]),
      );
    }
    if (pins) spec["pins"] = attributeEach(pins, before["pins"], () => need("pins", "pin", "update"));
    if (fixes) spec["fixes"] = attributeEach(fixes, before["fixes"], () => need("fixes", "pin", "delete"));
    const pinned = new Set(objectItems(pins).map(({ step }) => step));
    if (objectItems(before["pins"]).some(({ step }) => !pinned.has(step))) need("pins", "pin", "delete");
  } else return [];
  object["spec"] = spec;
  return permissions;
}
