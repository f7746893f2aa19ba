/** Removes Secret data from the results of the health loop. @module */
import type { HealthRuleObject, Release, ReleaseInventory } from "../../shared/api/mod.ts";
import { stringifyJson } from "../../shared/base/json/mod.ts";
import { createRedactor, type Redact } from "../../shared/masking/mod.ts";
import type { Informer, KubeClient } from "../../shared/kube/client/mod.ts";
import { loadRedactor } from "../../shared/render/pipeline/mod.ts";
import { hookId, recordedHooks } from "../../shared/status/inventory/mod.ts";
import type { InventoryHealth } from "./assess_entries.ts";
import type { HookHealth } from "./hooks.ts";

/** Removes Secret data from text about an object. `renderRef` names the Render that contains the object. */
export type RedactFor = (renderRef: string, text: string) => Promise<string>;

/** Redacts without knowing the Render, by assuming that it has Secret inputs. */
const redactBlindly: Redact = createRedactor({ hasSecretInputs: true });

/** Returns the redactor for one reconcile. It reads each Render at most once. */
export function createHealthRedactor(
  { client, healthRules }: { client: KubeClient; healthRules: Informer<HealthRuleObject> },
  release: Release,
): RedactFor {
  const redactors = new Map<string, Redact>();
  return async (renderRef, text) => {
    // Avoid reading the Render for a message such as "1 of 3 available". Health messages quote text from the object
    // after a colon, so a message is safe if it has no colon and `redactBlindly` leaves it unchanged.
    if (!text.includes(":") && redactBlindly(text) === text) return text;
    if (!redactors.has(renderRef)) {
      const publicTexts = Array.from(healthRules.list(), ({ spec }) => stringifyJson(spec));
      redactors.set(renderRef, await loadRedactor(client, release, renderRef, { publicTexts }));
    }
    return redactors.get(renderRef)!(text);
  };
}

/** Redacts every message and cause in place. The condition, the inventory and the events are made from the results. */
export async function redactResults(
  { entries, hooks }: Pick<InventoryHealth, "entries"> & { hooks: HookHealth[] },
  inventory: ReleaseInventory | undefined,
  redact: RedactFor,
): Promise<void> {
  for (const result of entries) {
    const renderRef = result.assessedRenderRef ?? result.entry.renderRef;
    for (const field of ["fault", "restart", "unknown"] as const) {
      const text = result.pods?.[field];
      if (text) result.pods = { ...result.pods!, [field]: await redact(renderRef, text) };
    }
    const unchanged = result.pods?.unchanged;
    if (unchanged?.problem) {
      result.pods = {
        ...result.pods!,
        unchanged: { ...unchanged, problem: await redact(renderRef, unchanged.problem) },
      };
    }
  }
  const hookRenders = new Map(recordedHooks(inventory).map((hook) => [hookId(hook), hook.renderRef]));
  const subjects = [
    ...entries.map((result) => ({ result, renderRef: result.assessedRenderRef ?? result.entry.renderRef })),
    ...hooks.map((result) => ({ result, renderRef: hookRenders.get(hookId(result)) ?? "" })),
  ];
  for (const { result, renderRef } of subjects) {
    // Skip a healthy result whose message is safe for any Render, so that healthy Releases cause no reads of Renders.
    if (result.state === "Healthy" && redactBlindly(result.message ?? "") === result.message) continue;
    result.message &&= await redact(renderRef, result.message);
    result.cause &&= await redact(renderRef, result.cause);
  }
}
