/** The rules for versions and consequences that plans and approvals share. @module */
import { GROUP, isReleaseSet, type ReleaseVersion } from "../../api/mod.ts";
import type { ChangedVersion, Consequence, PlanObject } from "../../api/plan/mod.ts";
import { listImageChanges } from "../../api/preview/mod.ts";
import { equalJson } from "../../base/json/mod.ts";
import { getField } from "../../base/json_fields/mod.ts";
import { replacesPods } from "../../cluster/deletion/mod.ts";
import type { ObjectChange } from "../../cluster/diff/mod.ts";
import type { Unstructured } from "../../kube/client/mod.ts";
import { entryKey } from "../../status/inventory/mod.ts";
import { isRestartable } from "../common/mod.ts";
import { listLabeledCharts } from "./version_labels.ts";

type Chart = ReleaseVersion["chart"];

/** Lists the Release's own chart, and then the others that the labels of its objects name. */
export function listChartChanges(from: Chart, to: Chart, changes: readonly ObjectChange[]): ChangedVersion[] {
  const labeled = listLabeledCharts(changes);
  // An earlier version of Convoy has not recorded the chart.
  if (!to || (!from && labeled.some(({ name }) => name === to.name))) return labeled;
  const others = labeled.filter(({ name }) => name !== to.name);
  if (equalJson(from, to)) return others;
  if (!from) return [{ name: to.name, to: to.version }, ...others];
  const old = from.name === to.name ? from.version : `${from.name} ${from.version}`;
  return [{ name: to.name, from: old, to: to.version }, ...others];
}

/** The `image` fields of a schema or of another Release's values describe no workload. */
export function listImageConsequences(changes: readonly ObjectChange[]): Consequence[] {
  return changes.filter(({ to, group }) => to && ![GROUP, "apiextensions.k8s.io"].includes(group)).flatMap((change) =>
    listImageChanges([change]).map(({ object: _, container, ...images }) => ({
      type: "Image",
      object: entryKey(change),
      message: `${container}: ${images.from ?? "none"} -> ${images.to ?? "none"}`,
      image: { name: container, ...images },
    }))
  );
}

/**
 * Describes the deletion of an object. For a ReleaseSet, it adds that the ReleaseSet's Releases are deleted too. They
 * are not among the rendered objects, so the diff does not show them.
 */
export function describeDeletion(object: PlanObject): Consequence {
  return { type: "Delete", object, ...isReleaseSet(object) && { message: "with the Releases that it selects" } };
}

/**
 * Predicts whether a workload replaces its Pods.
 * @param isAssumed counts the template as changed whatever the comparison shows
 */
export function predictRestart(
  { key, live, desired }: { key: PlanObject; live?: Unstructured | undefined; desired?: Unstructured | undefined },
  isAssumed = false,
): Consequence[] {
  if (!live || !desired || !getField(live, "spec", "template", "spec", "containers") || key.kind === "Job") return [];
  const object = entryKey(key);
  const note = (message: string): Consequence[] => [{ type: "Note", object, message }];
  if (getField(live, "spec", "replicas") === 0) return [];
  if (getField(desired, "spec", "replicas") === 0) return note("is scaled to zero, so its Pods stop");
  const isChanged = isAssumed || !equalJson(getField(live, "spec", "template"), getField(desired, "spec", "template"));
  if (replacesPods(desired)) {
    return isChanged || (!replacesPods(live) && hasOutdatedPods(live)) ? [{ type: "Restart", object }] : [];
  }
  if (!isChanged) return [];
  if (!isRestartable(key)) return note("its Pod template changes, so its controller may restart its Pods");
  return note("its Pods keep running, because it is paused or its update strategy does not replace them");
}

/** Without a status, as in a manifest, it has to be assumed. */
function hasOutdatedPods({ status }: Unstructured): boolean {
  if (!status) return true;
  const updated = getField(status, "updatedReplicas") ?? getField(status, "updatedNumberScheduled") ?? 0;
  return Number(updated) < Number(getField(status, "replicas") ?? getField(status, "currentNumberScheduled") ?? 0);
}
