/** Erases the unpushed files of a finished Plan, which is the only change that its spec allows. @module */
import { equalJson, type JsonObject } from "../../../../shared/base/json/mod.ts";
import { getObject, objectItems } from "../../../../shared/base/json_fields/mod.ts";
import type { FieldError } from "../../../generic/mod.ts";
import { LAST_APPLIED } from "../dropped_nulls.ts";

/** Mutates the Plan in the write that stores its result, so that no crash can leave the contents behind. */
export function erasePlanFiles(plan: JsonObject, old: JsonObject | undefined): void {
  if (!isFinishing(plan, old) || !getObject(plan, "spec")["files"]) return;
  const metadata = getObject(plan, "metadata");
  const { [LAST_APPLIED]: copy, ...annotations } = getObject(metadata, "annotations");
  if (copy) plan["metadata"] = { ...metadata, annotations };
  plan["spec"] = omitContents(getObject(plan, "spec"));
}

export function checkPlanUpdate(plan: JsonObject, old: JsonObject): FieldError[] {
  // Only a write of the status can finish a Plan, and it ignores the client's spec.
  if (isFinishing(plan, old) || equalJson(plan["spec"], old["spec"])) return [];
  return [{
    field: "spec",
    type: "FieldValueForbidden",
    message: "Forbidden: a Plan is immutable: create another one",
  }];
}

function isFinishing(plan: JsonObject, old: JsonObject | undefined): boolean {
  return "result" in getObject(plan, "status") && !("result" in getObject(old ?? {}, "status"));
}

/** The paths stay, because they show that the plan is not that of `spec.ref` alone. */
function omitContents(spec: JsonObject): JsonObject {
  const files = objectItems(spec["files"]).map((file) =>
    file["content"] && !file["symlink"] ? { ...file, content: "" } : file
  );
  return { ...spec, files };
}
