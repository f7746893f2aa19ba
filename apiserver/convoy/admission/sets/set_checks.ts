/** Finds the Secrets that the checks of a ReleaseSet use. @module */
import { getObject, getString, objectItems } from "../../../../shared/base/json_fields/mod.ts";
import type { JsonObject } from "../../../../shared/base/json/mod.ts";

export function listCheckSecrets(spec: JsonObject): { check: JsonObject; name: string; field: string }[] {
  return objectItems(getObject(spec, "strategy")["steps"]).flatMap((step, i) =>
    objectItems(step["checks"]).flatMap((check, j) =>
      ["prometheus", "http"].flatMap((type) => {
        const name = getString(check, type, "secretRef", "name");
        return name ? { check, name, field: `spec.strategy.steps[${i}].checks[${j}].${type}.secretRef` } : [];
      })
    )
  );
}
