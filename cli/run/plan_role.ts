/** Gives the `plan` role the parts of the other roles that it predicts. @module */
import { createPlanRole, type PlanRoleParts } from "../../controllers/plan/mod.ts";
import { checkHubObjects, createPredictor } from "../../controllers/release/mod.ts";
import { previewSet } from "../../controllers/releaseset/mod.ts";
import { createPlanSources } from "../../controllers/sources/plan/mod.ts";
import type { Role } from "../../shared/role/mod.ts";

export function wirePlanRole(
  createSources: PlanRoleParts["createSources"] = createPlanSources,
  limits: PlanRoleParts["limits"] = {},
): Role {
  return createPlanRole({ createSources, createPredictor, checkHubObjects, previewSet, limits });
}
