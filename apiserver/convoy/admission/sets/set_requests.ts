/** Keeps the approvals of a ReleaseSet consistent with its pins, and describes the requests of users. @module */
import { describeStep, getFinalStep } from "../../../../shared/api/state/mod.ts";
import { equalJson, isObject, type JsonObject, type JsonValue } from "../../../../shared/base/json/mod.ts";
import { getObject, objectItems } from "../../../../shared/base/json_fields/mod.ts";
import { describeGateEdits } from "./gate_edits.ts";

/**
 * Removes the stored approvals and skips of each step that gets a new or changed pin. The revision that a user has rolled
 * back would otherwise return without a review when the pin expires. The object is not validated yet.
 */
export function voidPinnedApprovals(set: JsonObject, old: JsonObject | undefined): void {
  const spec = getObject(set, "spec");
  const pinned = listAdded(spec["pins"], getObject(old ?? {}, "spec")["pins"]).map(({ step }) => Number(step));
  if (!old || pinned.length === 0 || !isObject(spec["approvals"])) return;
  // Parts of the object may be shared with a cache, so they are copied instead of changed.
  const approvals = { ...spec["approvals"] };
  const { step: last } = approvals;
  // This entry also approves the steps before its own, so those that keep their approval need an entry each.
  if (isObject(last) && pinned.some((step) => step <= Number(last["step"]))) {
    const entries = objectItems(approvals["steps"]);
    const implied = objectItems(getObject(spec, "strategy")["steps"]).flatMap(({ approval }, i) =>
      approval === "Required" && i < Number(last["step"]) && !entries.some(({ step }) => step === i + 1)
        ? { ...last, step: i + 1 }
        : []
    );
    approvals["steps"] = [...entries, ...implied];
    delete approvals["step"];
  }
  for (const field of ["steps", "skips"]) {
    const rest = objectItems(approvals[field]).filter(({ step }) => !pinned.includes(Number(step)));
    if (rest.length > 0) approvals[field] = rest;
    else delete approvals[field];
  }
  set["spec"] = { ...spec, approvals };
}

/** Returns the events for the pins, skips and gates that a write adds or removes. The controller reports approvals. */
export function describeSetRequests(
  set: JsonObject,
  old: JsonObject | undefined,
  user: string,
): { reason: string; message: string }[] {
  const before = getObject(old ?? {}, "spec");
  const after = getObject(set, "spec");
  const events: { reason: string; message: string }[] = [];
  const add = (event: string, summary: string, reason?: JsonValue): void =>
    void events.push({ reason: event, message: `${user} ${summary}${reason ? `: ${reason}` : ""}` });
  const pins = listAdded(after["pins"], before["pins"]);
  for (const group of Map.groupBy(pins, ({ revision }) => revision).values()) {
    const { revision, expiresAt, overrideFreeze, reason } = group[0]!;
    const terms = `${expiresAt ? ` until ${expiresAt}` : ""}${overrideFreeze ? ", overriding any freeze" : ""}`;
    add(
      "Pinned",
      `pinned ${formatSteps(after, group.map(({ step }) => step))} to revision ${revision}${terms}`,
      reason,
    );
  }
  const removed = listRemovedPins(set, old);
  if (removed.length > 0) add("Unpinned", `unpinned ${formatSteps(after, removed.map(({ step }) => step))}`);
  for (const [revision, group] of Map.groupBy(listAdded(after["fixes"], before["fixes"]), ({ revision }) => revision)) {
    add("FixNamed", `named revision ${revision} as the fix for ${formatSteps(after, group.map(({ step }) => step))}`);
  }
  const skips = listAdded(getObject(after, "approvals")["skips"], getObject(before, "approvals")["skips"]);
  for (const { step, revision, check, reason } of skips) {
    const target = `${formatSteps(after, [step])} for revision ${revision}`;
    if (check === undefined) add("StepSkipped", `skipped ${target}`, reason);
    else add("CheckWaived", `waived the check ${check} of ${target}`, reason);
  }
  const edits = describeGateEdits(set, old);
  if (edits) add("GateChanged", edits);
  return events;
}

export function listRemovedPins(set: JsonObject, old: JsonObject | undefined): JsonObject[] {
  const pinned = new Set(objectItems(getObject(set, "spec")["pins"]).map(({ step }) => step));
  return objectItems(getObject(old ?? {}, "spec")["pins"]).filter(({ step }) => !pinned.has(step));
}

function listAdded(list: JsonValue | undefined, before: JsonValue | undefined): JsonObject[] {
  return objectItems(list).filter((entry) => !objectItems(before).some((stored) => equalJson(entry, stored)));
}

function formatSteps(spec: JsonObject, numbers: readonly (JsonValue | undefined)[]): string {
  const set = { spec: { strategy: { steps: objectItems(getObject(spec, "strategy")["steps"]) } } } as never;
  const steps = numbers.map(Number);
  const count = getFinalStep(set);
  if (count > 1 && steps.filter((step) => step <= count).length === count) return "all steps";
  return steps.map((step) => describeStep(set, step)).join(", ");
}
