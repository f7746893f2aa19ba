/** Schema of an item of `spec.drift.ignore` in a Release or a Cluster. @module */
import * as z from "zod";
import { labelSelector } from "../schema/label_selector.ts";
import { forbidPattern, groupOrAll, kindOrAll, pattern, text, withRules } from "../schema/rules.ts";

const fieldManager = text(
  128,
  forbidPattern(
    "^(convoy|convoy-client-side|[*])?$",
    "must be the exact name of a field manager other than Convoy's own, such as kubectl-edit",
  ),
);

export const ignoreRule = withRules(
  z.object({
    group: groupOrAll().optional().describe("API group to match. Omit it or use * to match any."),
    kind: kindOrAll().optional().describe("Kind to match. Omit it or use * to match any."),
    namespace: text(253).optional().describe("Namespace to match. Omit it or use * to match any."),
    name: text(253).optional().describe("Name to match. Omit it or use * to match any."),
    labelSelector: labelSelector.optional().describe("Selects objects by the labels in their manifests."),
    paths: z.array(
      text(
        1024,
        pattern(
          "^/",
          "must be a path that begins with /, such as /spec/replicas or /spec/containers[name=c]/image",
        ),
      ),
    ).min(1).max(100).meta({ "x-kubernetes-list-type": "atomic" }).optional().describe(
      "Paths such as /spec/replicas or /spec/containers[name=c]/image.",
    ),
    fieldManagers: z.array(fieldManager).min(1).max(20).meta({ "x-kubernetes-list-type": "atomic" }).optional()
      .describe("Field managers whose fields are ignored, in addition to paths."),
    applyChanges: z.boolean().optional().describe(
      "If true, a rollout that changes an ignored field in the manifest applies the new value. Other rollouts keep the live value.",
    ),
  }),
  {
    rule: "has(self.paths) || has(self.fieldManagers)",
    message: "set paths, fieldManagers or both",
    ok: (rule) => rule.paths !== undefined || rule.fieldManagers !== undefined,
  },
);

export type IgnoreRule = z.output<typeof ignoreRule>;
