/** Predicts which workloads replace their Pods. @module */
import { equalJson } from "../../../shared/base/json/mod.ts";
import { replacesPods } from "../../../shared/cluster/deletion/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import { isRestartable } from "../../../shared/release/common/mod.ts";
import type { ObjectPreview } from "../../../shared/release/preview/object_preview.ts";
import type { Findings } from "./findings.ts";
import { getField } from "../../../shared/base/json_fields/mod.ts";

/**
 * Compares the live object with the result of its dry run, which reflects defaults, ignored fields and mutations.
 * @param isAssumed counts the template as changed whatever that comparison shows
 */
export function addRestart(findings: Findings, { key, live, desired }: ObjectPreview, isAssumed: boolean): void {
  if (!live || !desired || !getField(live, "spec", "template", "spec", "containers") || key.kind === "Job") return;
  if (getField(live, "spec", "replicas") === 0) return;
  if (getField(desired, "spec", "replicas") === 0) {
    return findings.add("Note", key, "is scaled to zero, so its Pods stop");
  }
  const isChanged = isAssumed || !equalJson(getField(live, "spec", "template"), getField(desired, "spec", "template"));
  if (!isRestartable(key)) {
    if (isChanged) findings.add("Note", key, "its Pod template changes, so its controller may restart its Pods");
  } else if (replacesPods(desired)) {
    if (isChanged || (!replacesPods(live) && hasOutdatedPods(live))) findings.add("Restart", key);
  } else if (isChanged) {
    findings.add(
      "Note",
      key,
      "its Pods keep running, because it is paused or its update strategy does not replace them",
    );
  }
}

function hasOutdatedPods({ status }: Unstructured): boolean {
  const updated = getField(status, "updatedReplicas") ?? getField(status, "updatedNumberScheduled") ?? 0;
  return Number(updated) < Number(getField(status, "replicas") ?? getField(status, "currentNumberScheduled") ?? 0);
}
