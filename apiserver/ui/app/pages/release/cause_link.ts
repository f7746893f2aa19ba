/** Links a Release's cause to the log or the values that explain it. @module */
import { RELEASES } from "../../api/resources.ts";
import { objectHref } from "../../router.ts";

/** The value of the `object` parameter that selects the Release's worst problem, once the inventory has loaded. */
export const WORST_PROBLEM = "problem";

/**
 * Returns the address that explains a condition that is not True: the live diff for `InSync`, the failing object with
 * its log for health, rollouts and hooks, and otherwise the Release's overview.
 */
export function causeHref(
  namespace: string,
  name: string,
  cause?: { type: string; reason?: string | undefined },
): string {
  const page = objectHref(RELEASES, namespace, name);
  if (cause?.type === "InSync") return `${page}?tab=diff&to=live`;
  const isAboutObject = cause?.reason === "HookFailed" ||
    ["Healthy", "RolloutSucceeded"].includes(cause?.type ?? "") &&
      !/^(Cluster|Stopped|Outdated)/.test(cause?.reason ?? "");
  return isAboutObject ? `${page}?tab=objects&object=${WORST_PROBLEM}` : page;
}
