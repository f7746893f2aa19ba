/**
 * Makes a Flagger Canary report on the current template of its workload. Flagger notices a change only at its next
 * interval, and its status names no generation. The behavior is that of pkg/controller/scheduler.go and pkg/canary/.
 * @module
 */
import { hash } from "node:crypto";
import { isObject, type JsonObject } from "../../../shared/base/json/mod.ts";
import { getField, getItems, getString } from "../../../shared/base/json_fields/mod.ts";
import { digestSpec, type LiveObject } from "../../live/mod.ts";
import type { EntryResult } from "../assess_entries.ts";
import { omitUnset, type PodFacts } from "../pods/tracker.ts";

const PROMOTED = ["Initialized", "Succeeded"];
const ANALYZING = ["Waiting", "Progressing", "WaitingPromotion", "Promoting", "Finalising"];

/** Corrects the Canary's result, and returns its facts. `objects` are the live objects of the Release. */
export function followCanary(
  result: EntryResult,
  target: LiveObject,
  known: PodFacts | undefined,
  objects: readonly LiveObject[],
): PodFacts {
  const canary = result.object as LiveObject;
  const phase = getString(canary, "status", "phase");
  const condition = getItems(canary, "status", "conditions").find(({ type }) => type === "Promoted");
  const reported = {
    spec: getString(canary, "status", "lastAppliedSpec"),
    result: `${phase} ${getString(condition, "lastUpdateTime")}`,
  };
  const template = digestTemplate(target);
  let analysis: NonNullable<PodFacts["analysis"]> = known?.analysis ?? reported;
  let isAwaited = known?.analysis !== undefined && known.phase === "Untested";
  if (known?.analysis && template !== known.template) {
    const isReturn = template === analysis.promoted;
    isAwaited = !isReturn;
    analysis = { ...analysis, isReturn };
  }
  const isAnalyzing = ANALYZING.includes(phase);
  // In the phase Failed, Flagger records a new spec before it starts the analysis.
  if (reported.spec !== (analysis.spec || undefined) && (isAnalyzing || reported.result !== analysis.result)) {
    isAwaited = false;
  }
  const hasNewConfig = objects.some((object) => isUntracked(object, canary));
  if (!isAwaited) {
    analysis = {
      ...reported,
      promoted: PROMOTED.includes(phase) ? template : analysis.promoted,
      isReturn: analysis.isReturn && reported.result === analysis.result || undefined,
    };
  }
  if (isAnalyzing) {
    // Flagger has its own deadlines.
    Object.assign(result, { state: "Progressing", isPromoting: true, isTimed: !phase.startsWith("Waiting") });
  } else if (isAwaited || hasNewConfig) {
    Object.assign(result, { state: "Progressing", message: "waiting for Flagger to start the analysis of the change" });
  } else if (phase === "Failed" && analysis.isReturn) {
    Object.assign(result, {
      state: "Healthy",
      message: "the workload has returned to the Pod template that Flagger last promoted",
    });
  }
  return {
    template,
    instance: "",
    replicas: 0,
    phase: isAwaited ? "Untested" : "Stable",
    analysis: omitUnset(analysis),
  };
}

/** Flagger stops the Pods of a DaemonSet with a node selector, which is no change. */
function digestTemplate(target: LiveObject): string {
  const { metadata = {}, spec } = getField(target, "spec", "template") as JsonObject;
  const { nodeSelector, ...rest } = isObject(spec) ? spec : {};
  const { "flagger.app/scale-to-zero": _, ...selector } = isObject(nodeSelector) ? nodeSelector : {};
  return digestSpec([metadata, rest, selector]);
}

/** Whether Flagger has analyzed other data of this ConfigMap or Secret. It hashes the JSON that Go writes. */
function isUntracked({ kind = "", metadata, data }: LiveObject, canary: LiveObject): boolean {
  const tracked = getString(canary, "status", "trackedConfigs", `${kind.toLowerCase()}/${metadata.name}`);
  if (!tracked || !isObject(data) || metadata.namespace !== canary.metadata.namespace) return false;
  const text = Object.keys(data).sort().map((key) => `"${key}":${JSON.stringify(data[key])}`).join()
    .replace(/[<>&\u2028\u2029]/g, (sign) => `\\u${sign.charCodeAt(0).toString(16).padStart(4, "0")}`);
  return !hash("sha256", `{${text}}`).startsWith(tracked);
}
