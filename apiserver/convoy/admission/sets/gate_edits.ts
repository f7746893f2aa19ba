/** Describes the edits that let a revision of a ReleaseSet pass more easily. They are recorded like a skip. @module */
import { equalJson, type JsonObject } from "../../../../shared/base/json/mod.ts";
import { getObject, objectItems } from "../../../../shared/base/json_fields/mod.ts";

/** Returns a text such as `removed the approval of step 2 (prod)`. The object is not validated yet. */
export function describeGateEdits(set: JsonObject, old: JsonObject | undefined): string | undefined {
  if (!old) return undefined;
  const before = getObject(old, "spec", "strategy");
  const after = getObject(set, "spec", "strategy");
  const steps = objectItems(after["steps"]);
  const oldSteps = objectItems(before["steps"]);
  const edits = oldSteps.flatMap((step, i) => {
    const { name } = step;
    const edited = steps.find((other) => name !== undefined && other["name"] === name) ??
      (steps.length === oldSteps.length ? steps[i] : steps.find((other) => equalJson(other, step)));
    const hadWindows = objectItems(step["windows"] ?? before["windows"]).length > 0;
    const windows = hadWindows ? compare(step["windows"], edited?.["windows"], "windows") : [];
    return [...listStepEdits(step, edited ?? {}), ...windows].map((edit) =>
      `${edit} of step ${i + 1}${name ? ` (${name})` : ""}`
    );
  });
  if (objectItems(before["windows"]).length > 0) edits.push(...compare(before["windows"], after["windows"], "windows"));
  for (const [field, value] of Object.entries({ commits: "Follow", onFailure: "Continue" })) {
    if (after[field] === value && before[field] !== value) edits.push(`set ${field}: ${value}`);
  }
  return edits.join(", ") || undefined;
}

function listStepEdits(before: JsonObject, after: JsonObject): string[] {
  return [
    ...before["approval"] === "Required" && after["approval"] !== "Required" ? ["removed the approval"] : [],
    // Even a new soak period can be shorter than the default.
    ...compare(before["soak"], after["soak"], "soak period"),
    ...objectItems(before["checks"]).flatMap((check) =>
      compare(check, objectItems(after["checks"]).find(({ name }) => name === check["name"]), `check ${check["name"]}`)
    ),
  ];
}

function compare(before: unknown, after: unknown, gate: string): string[] {
  return equalJson(before, after) ? [] : [`${after === undefined ? "removed" : "changed"} the ${gate}`];
}
