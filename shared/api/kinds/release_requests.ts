/** Schemas of the Release spec fields that the /pin, /mutations and /lifecycle subresources write. @module */
import * as z from "zod";
import { anyObject, anyValue, atomicList, time } from "../schema/common_schemas.ts";
import { forbidPattern, groupName, jsonPointer, kindName, oneOf, pattern, text, withRules } from "../schema/rules.ts";

const reason = () => text(1024).optional().describe("Free-text reason for the request.");
const by = () => text(1024).optional().describe("The user who made the request.");
const at = () => time().optional().describe("Time of the request.");
const expiresAt = () => time().optional().describe("Expiry time. By default there is none.");

const target = z.object({
  group: groupName().default("").describe("API group without a version; empty is the core group."),
  kind: kindName().describe("Kind, such as Deployment."),
  namespace: text(253).optional().describe("Namespace to match. Omit it to match any."),
  name: text(253).optional().describe("Name to match. Omit it to match any."),
});

export const pin = withRules(
  z.object({
    renderRef: text(
      253,
      pattern(
        "^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$",
        "must be the name of a Render listed in status.renders",
      ),
    ).optional().describe("Name of a Render listed in status.renders."),
    revision: text(1024, forbidPattern("^$", "must not be empty: omit the field instead")).optional().describe(
      "A source revision listed in status.renders.",
    ),
    rollback: z.boolean().optional().describe(
      "Set by convoy rollback. After the pin ends, the rolled-back Renders stay blocked until a corrected revision is deployed or passed to convoy unpin --revision.",
    ),
    reason: reason(),
    expiresAt: expiresAt(),
    by: by(),
    at: at(),
  }),
  oneOf(["renderRef", "revision"], 1),
);

const operation = withRules(
  z.object({
    op: z.enum(["add", "remove", "replace", "move", "copy", "test"]).describe("The JSON patch operation (RFC 6902)."),
    path: jsonPointer().describe("JSON pointer of the field, such as /spec/replicas."),
    from: jsonPointer().optional().describe("JSON pointer of the source field, for move and copy."),
    value: anyValue().optional().describe("The value, for add, replace and test."),
  }),
  {
    rule: "(self.op in ['move', 'copy']) == has(self.from)",
    message: "from is required for move and copy, and not allowed for other operations",
    ok: (value) => (value.op === "move" || value.op === "copy") === (value.from !== undefined),
  },
);

export const mutation = withRules(
  z.object({
    name: text(63, forbidPattern("^$", "must not be empty")).describe(
      "Name of the mutation, unique within the Release.",
    ),
    target: target.describe("Selects the objects to patch."),
    jsonPatch: atomicList(operation, 100).optional().describe("A JSON patch (RFC 6902)."),
    mergePatch: anyObject().optional()
      .describe("A JSON merge patch (RFC 7386). It replaces each list that it contains."),
    strategicMergePatch: anyObject().optional()
      .describe("A strategic merge patch, as for kubectl patch. It merges lists such as containers by key."),
    updateOnly: z.boolean().optional().describe(
      "Whether strategicMergePatch skips the list items that the object does not have, instead of adding them.",
    ),
    reason: reason(),
    expiresAt: expiresAt(),
    by: by(),
    at: at(),
  }),
  oneOf(["jsonPatch", "mergePatch", "strategicMergePatch"], 1),
);

export const lifecycle = withRules(
  z.object({
    action: z.enum(["Restart", "Suspend", "Resume", "Rollback", "Retire"]).describe("The requested action."),
    id: z.string().min(1).max(128).describe("Unique ID of the request. Each ID runs once."),
    workload: text(600, forbidPattern("^$", "must not be empty: omit the field instead")).optional().describe(
      "The only workload that a Restart affects, as NAME, KIND/NAME or KIND/NAMESPACE/NAME.",
    ),
    reason: reason(),
    by: by(),
    at: at(),
  }),
  {
    rule: "!has(self.workload) || self.action == 'Restart'",
    message: "workload is allowed only for the action Restart",
    ok: (value) => value.workload === undefined || value.action === "Restart",
  },
);
