/** Reads label selectors. @module */
import type { ClusterSelection } from "../../api/releaseset/mod.ts";
import type { Fields } from "../fields.ts";

export type Selector = NonNullable<ClusterSelection["selector"]>;

/** Reads a label selector. Returns undefined if it selects everything. */
export function readSelector(selector: Fields): Selector | undefined {
  const matchLabels = selector.stringMap("matchLabels") ?? {};
  const matchExpressions = selector.items("matchExpressions").map((item) => {
    const values = item.items("values").map((value) => String(value.value()));
    return {
      key: item.requireString("key"),
      operator: item.requireString("operator"),
      ...(values.length > 0 && { values }),
    };
  });
  if (Object.keys(matchLabels).length + matchExpressions.length === 0) return undefined;
  return { matchLabels, ...(matchExpressions.length > 0 && { matchExpressions }) } as Selector;
}
