/**
 * Recognizes a StatefulSet's failing Pod that only a deletion can fix. The StatefulSet controller waits for an unready Pod before
 * it replaces any, even after the template has been corrected or rolled back. See "Forced rollback" in
 * https://kubernetes.io/docs/concepts/workloads/controllers/statefulset/.
 * @module
 */
import { getNumber, getString } from "../../../shared/base/json_fields/mod.ts";
import type { JsonObject } from "../../../shared/base/json/mod.ts";

/** Returns the advice to delete a failing Pod, if its replacement would get another template. */
export function describeOutdatedPod(owner: JsonObject, pod: JsonObject): string | undefined {
  if (owner.kind !== "StatefulSet") return undefined;
  if (getNumber(owner, "status", "observedGeneration") !== getNumber(owner, "metadata", "generation")) return undefined;
  // The controller replaces a failed or terminating Pod itself.
  if (getString(pod, "status", "phase") === "Failed" || getString(pod, "metadata", "deletionTimestamp")) {
    return undefined;
  }
  const name = getString(pod, "metadata", "name");
  const index = Number(name.split("-").at(-1)) - (getNumber(owner, "spec", "ordinals", "start") ?? 0);
  const partition = getNumber(owner, "spec", "updateStrategy", "rollingUpdate", "partition") ?? 0;
  const next = getString(owner, "status", index < partition ? "currentRevision" : "updateRevision");
  const revision = getString(pod, "metadata", "labels", "controller-revision-hash");
  if (!next || !revision || revision === next) return undefined;
  const command = `kubectl delete pod ${name} -n ${getString(pod, "metadata", "namespace")}`;
  return `pod ${name} has an outdated template and must be deleted (on the target cluster, run ${command})`;
}
