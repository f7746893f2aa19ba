/** Converts an ApplicationSet's RollingSync strategy. @module */
import { matchesLabels } from "../../../../api/mod.ts";
import type { JsonObject } from "../../../../base/json/mod.ts";
import type { Fields } from "../../../fields.ts";
import { readSelector, type Selector } from "../../selector.ts";
import type { Draft } from "./draft.ts";
import type { SetContext } from "./parameters.ts";

/** Argo CD updates all Applications independently. */
const ALL_AT_ONCE = { maxUnavailable: "100%", onFailure: "Continue", commits: "Follow" };

export interface Step {
  selector: Selector;
  maxUpdate: Fields;
}

export function readSteps(set: Fields): Step[] {
  if (set.string("strategy.type") !== "RollingSync") return [];
  return set.items("strategy.rollingSync.steps").map((step) => ({
    selector: readSelector(step) ?? {},
    maxUpdate: step.at("maxUpdate"),
  }));
}

/** Returns the index of the step that selects a Release, or the number of steps if none does. */
export function findSelectingStep(steps: readonly Step[], { metadata }: Draft): number {
  const index = steps.findIndex(({ selector }) =>
    matchesLabels(selector, metadata["labels"] as Record<string, string> ?? {})
  );
  return index < 0 ? steps.length : index;
}

/** Returns a ReleaseSet's strategy. Steps select clusters, so their labels must be copies of cluster labels. */
export function convertStrategy(
  set: Fields,
  steps: readonly Step[],
  draft: Draft,
  context: SetContext,
): JsonObject | undefined {
  if (draft.parameters.pullRequests) {
    if (steps.length > 0) set.drop("strategy", "the Releases of pull requests update independently, without steps");
    return undefined;
  }
  if (steps.length === 0) return ALL_AT_ONCE;
  const labels = draft.metadata["labels"] as JsonObject | undefined;
  const toClusterLabel = (key: string) => context.placeholders.find(labels?.[key])?.label;
  if (steps.some(({ selector }) => selector.matchExpressions?.some(({ key }) => !toClusterLabel(key)))) {
    set.drop("strategy", "its steps do not select by cluster labels, so all Releases update at the same time");
    return ALL_AT_ONCE;
  }
  const limits = steps.map(({ maxUpdate }) => maxUpdate.value() ?? "100%");
  const isManual = (i: number): boolean => /^0%?$/.test(String(limits[i]));
  const distinct = [...new Set(limits.filter((_, i) => !isManual(i)))];
  // A count is taken to be stricter than a percentage.
  const rank = (limit: unknown): number => parseInt(String(limit)) + (String(limit).endsWith("%") ? 1e6 : 0);
  const [maxUnavailable = "100%"] = distinct.sort((a, b) => rank(a) - rank(b));
  if (distinct.length > 1) set.report("spec.strategy maxUpdate", `all steps use the limit ${maxUnavailable}`);
  set.note("strategy", "clusters that no step selects are updated after the last step");
  return {
    maxUnavailable: /^\d+$/.test(String(maxUnavailable)) ? Number(maxUnavailable) : maxUnavailable,
    steps: steps.map(({ selector }, i) => {
      const matchExpressions = (selector.matchExpressions ?? []).map((e) => ({ ...e, key: toClusterLabel(e.key)! }));
      return {
        clusters: { selector: { matchExpressions } },
        ...(isManual(i) && { approval: "Required" }),
      } as JsonObject;
    }),
  };
}
