/** The HealthRule kind. Its spec is also an item of a Release's `spec.healthRules`. @module */
import * as z from "zod";
import type { KubeObject } from "../../kube/client/mod.ts";
import { forbidPattern, groupName, kindName, text, withRules } from "../schema/rules.ts";

/** The boolean expressions of a rule, in the order of evaluation. A pause must not hide a failure. */
export const HEALTH_STATE_FIELDS = ["degraded", "suspended", "progressing", "healthy"] as const;
export const HEALTH_EXPRESSION_FIELDS = [...HEALTH_STATE_FIELDS, "message"] as const;

const expression = (description: string) =>
  text(10_000, forbidPattern("^$", "must not be empty: omit the field instead")).optional().describe(description);

export const healthRuleSpec = withRules(
  z.object({
    group: groupName().default("").describe("API group without a version; empty is the core group."),
    kind: kindName().describe("Kind, such as Deployment."),
    healthy: expression(
      "CEL expression that is true when the object is healthy. If it is false and no other expression is true, the object is Progressing.",
    ),
    progressing: expression("CEL expression that is true while the object is not ready yet."),
    degraded: expression("CEL expression that is true when the object has failed."),
    suspended: expression("CEL expression that is true when the object was paused intentionally."),
    message: expression("CEL expression that returns a string to explain the state, such as object.status.message."),
  }),
  {
    rule: "has(self.healthy) || has(self.progressing) || has(self.degraded) || has(self.suspended)",
    message: "at least one of healthy, progressing, degraded and suspended must be set",
    ok: (value) => HEALTH_STATE_FIELDS.some((field) => value[field] !== undefined),
  },
).describe("A kind, and CEL expressions over `object` that determine the health of its objects.");

export type HealthRuleSpec = z.output<typeof healthRuleSpec>;

export interface HealthRuleObject extends KubeObject {
  spec: HealthRuleSpec;
}
