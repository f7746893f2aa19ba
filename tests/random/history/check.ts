/** Checks a recorded history against all consistency rules. @module */
import { linearize } from "./linearize.ts";
import { checkFinal, checkList, checkRevisions } from "./order_rules.ts";
import { collectCommittedChanges } from "./committed_changes.ts";
import type { History, Operation, Violation } from "./types.ts";
import { checkWatch } from "./watch_rules.ts";

/** Returns the violations in a history. The result is empty if the history is consistent. */
export function checkHistory(history: History): Violation[] {
  const committed = collectCommittedChanges(history);
  const violations = [...committed.violations, ...checkRevisions(history)];
  for (const list of [...history.lists, ...history.final]) {
    violations.push(...checkList(list, committed, history.operations));
  }
  for (const watch of history.watches) violations.push(...checkWatch(watch, committed));
  violations.push(...checkFinal(history, committed));
  const keys = new Set([...history.operations.map((op) => op.key), ...committed.byKey.keys()]);
  const byKey = Map.groupBy(history.operations, (op) => op.key);
  for (const key of keys) {
    const failure = linearize(key, [...(byKey.get(key) ?? []), ...convertListsToGets(history, key)], committed);
    if (failure) violations.push({ rule: "linearizable", message: failure.message });
  }
  return violations;
}

/** Converts each list that covers the key into an equivalent get of that key. */
function* convertListsToGets(history: History, key: string): Generator<Operation> {
  let n = 0;
  for (const list of [...history.lists, ...history.final]) {
    if (!key.startsWith(list.scope)) continue;
    yield {
      id: `list-${list.client}-${n++}`,
      client: list.client,
      key,
      effect: "get",
      invoked: list.invoked,
      returned: list.returned,
      outcome: "ok",
      response: list.items.get(key) ?? null,
    };
  }
}
