/** The form in which settings are collected, wherever they are written. @module */
import { asArray } from "../../../../shared/base/json_fields/mod.ts";
import type { JsonObject, JsonValue } from "../../../../shared/base/json/mod.ts";

/** Keys of one of the two ConfigMaps. */
export interface SettingsSource {
  name: string;
  location: string;
  /** A key that a patch removes is null. */
  data: JsonObject;
  /** What could not be read, or was assumed. */
  notes?: string[];
}

/** Returns the parameter for the `--policy` among the arguments of the ApplicationSet controller. */
export function readPolicyArgument(args: JsonValue | undefined): JsonObject {
  const policy = /--policy[ =](\S+)/.exec(asArray(args).join(" "))?.[1];
  return policy ? { "applicationsetcontroller.policy": policy } : {};
}
