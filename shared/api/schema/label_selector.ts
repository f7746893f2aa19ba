/** The schema of a Kubernetes label selector. @module */
import * as z from "zod";
import { atomicList } from "./common_schemas.ts";
import { forbidPattern, labelValue, text, withRules } from "./rules.ts";

export const labelSelector = z.object({
  matchLabels: z.record(z.string(), labelValue()).meta({ maxProperties: 50 }).optional().describe(
    "Labels that must all be present.",
  ),
  matchExpressions: atomicList(
    withRules(
      z.object({
        key: text(317, forbidPattern("^$", "must not be empty: it is the key of a label")).describe("Key of a label."),
        operator: z.enum(["In", "NotIn", "Exists", "DoesNotExist"]).describe(
          "Relation between the label and the values.",
        ),
        values: atomicList(text(63), 100).optional().describe("Values for In and NotIn."),
      }),
      {
        rule: "(self.operator in ['In', 'NotIn']) == (has(self.values) && size(self.values) > 0)",
        message: "values is required for In and NotIn, and not allowed for Exists and DoesNotExist",
        ok: (requirement) =>
          (requirement.operator === "In" || requirement.operator === "NotIn") ===
            ((requirement.values?.length ?? 0) > 0),
      },
    ),
    20,
  ).optional().describe("Label requirements that must all be met."),
});

/** The rule for a selection of Clusters by label, by name or both. */
export const SELECTOR_OR_NAMES = {
  rule: "has(self.selector) || has(self.names)",
  message: "selector or names must be set: selector: {} selects all clusters",
  ok: (value: { selector?: unknown; names?: unknown }): boolean =>
    value.selector !== undefined || value.names !== undefined,
};
