/** A rollout stays successful when its objects are later changed or become unhealthy, so a wait warns about that. @module */
import type { Release } from "../../shared/api/mod.ts";
import { listConditions } from "../../shared/api/state/mod.ts";

export function listCurrentProblems(release: Release, types: readonly string[] = ["InSync", "Healthy"]): string[] {
  return listConditions(release)
    .filter(({ type, status }) => types.includes(type) && status === "False")
    .map(({ type, message }) => `the rollout succeeded, but ${type} is False: ${message}`);
}
