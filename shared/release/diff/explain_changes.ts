/** Finds the differences between two Renders that a rollout does not apply as they are. Reads no cluster. @module */
import { activeRender, type Release } from "../../api/mod.ts";
import { formatNames } from "../../base/format/mod.ts";
import { equalJson } from "../../base/json/mod.ts";
import {
  applyOverrides,
  findMutationNames,
  findSkipMarker,
  isAutoscaler,
  isScaleTarget,
  mayRecreate,
  MutationError,
  resolveIgnoreRules,
  resolveObjectNamespace,
} from "../../cluster/apply/mod.ts";
import { findKeepReason, isContainerKind, isStorage } from "../../cluster/deletion/mod.ts";
import { changedFields, type ObjectNote } from "../../cluster/diff/mod.ts";
import { diffPaths, type IgnoreRules } from "../../cluster/drift/mod.ts";
import type { Unstructured } from "../../kube/client/mod.ts";
import {
  type ConfigRead,
  findRead,
  getGroupVersionKind,
  isHook,
  isPrerequisite,
  listChangedReads,
  readConfigs,
} from "../../render/pipeline/mod.ts";
import { entryId } from "../../status/inventory/mod.ts";
import { getField } from "../../base/json_fields/mod.ts";

interface ChangeContext {
  release: Release;
  /** The Cluster's `spec.drift.ignore`. */
  ignoreRules: IgnoreRules | undefined;
  now: number;
  /** Omits the notes on skips, recreations, deletions and restarts, which a dry run determines exactly. */
  hasDryRun?: boolean;
}

/** Whether a diff that starts at this Render previews a rollout, instead of showing history. */
export function isDeployedRender({ status }: Release, renderRef: string): boolean {
  return renderRef === status?.renderRef || renderRef === activeRender(status)?.renderRef;
}

/** Returns notes for a rollout from the deployed objects to the new ones. They contain no values and no field paths. */
export function explainChanges(
  deployed: readonly Unstructured[],
  objects: readonly Unstructured[],
  ctx: ChangeContext,
): ObjectNote[] {
  const identify = (object: Unstructured): string => {
    const namespace = resolveObjectNamespace(object, ctx.release, { namespaced: true });
    return entryId({ ...getGroupVersionKind(object), namespace, name: object.metadata.name });
  };
  const before = new Map(deployed.filter((object) => !isHook(object)).map((object) => [identify(object), object]));
  const autoscalers = objects.filter((object) => isAutoscaler(getGroupVersionKind(object)));
  const remaining = new Set(objects.map(identify));
  return [
    ...objects.filter((object) => !isHook(object)).flatMap((object) => {
      const old = before.get(identify(object));
      return equalJson(old, object) ? [] : toNotes(object, explainChange(old, object, autoscalers, ctx));
    }),
    ...[...before].flatMap(([id, old]) => remaining.has(id) || ctx.hasDryRun ? [] : explainRemoval(old, ctx.release)),
    ...ctx.hasDryRun ? [] : explainUnreadConfig(deployed, objects, ctx.release),
  ];
}

const UNREAD_CONFIG: Partial<Record<ConfigRead["effect"], string>> = {
  Restart: "to restart it, run convoy restart afterward",
  NotRequested: "to restart it, set spec.render.restartOnConfigChange: true",
  NotUpdated:
    "the ExternalSecret does not update an existing Secret, so delete the Secret and run convoy restart afterward",
  WrittenLater: "the rollout writes them after the workload, so move them to its wave or an earlier one",
  OtherOperator: "Convoy cannot tell when their operator has written them, so run convoy restart afterward",
  OtherKind: "Convoy cannot restart this kind, so delete its Pods after the rollout",
};

/**
 * Names the workloads whose Pods may not get the configuration that a rollout changes.
 * @param isRestarted whether a workload restarts although its Pod template is the same in both Renders
 */
export function explainUnreadConfig(
  deployed: readonly Unstructured[],
  objects: readonly Unstructured[],
  release: Release,
  isRestarted?: (workload: Unstructured, changed: readonly ConfigRead[]) => boolean,
): ObjectNote[] {
  const { observeOnly } = release.spec;
  const earlier = readConfigs(deployed, release);
  return [...readConfigs(objects, release)].flatMap(([id, reader]) => {
    const { workload } = reader;
    const old = earlier.get(id);
    if (!old || isHook(workload) || getField(workload, "spec", "replicas") === 0) return [];
    const changed = listChangedReads(old, reader);
    const restarts = isRestarted?.(workload, changed) ||
      !equalJson(getField(old.workload, "spec", "template"), getField(workload, "spec", "template"));
    // New Pods can start before data that is written later, or by an operator for which the rollout does not wait.
    const isEarly = ({ effect, writer, reference }: ConfigRead): boolean =>
      effect === "Restart" || effect === "NotRequested"
        ? writer !== "Convoy" &&
          (observeOnly || !changed.some((read) => read.reference === reference && read.effect === "Restart"))
        : effect !== "OtherKind";
    const unread = changed.filter((read) =>
      findRead(old, read) && (!read.isReloaded || read.isWrittenOnce) && (!restarts || isEarly(read))
    );
    const messages = [...Map.groupBy(unread, ({ effect }) => effect)].map(([effect, reads]) => {
      const names = formatNames([...new Set(reads.map(({ reference }) => reference.replace("/", " ")))]);
      const cause = restarts ? "may restart too early" : "is not restarted";
      const result = effect === "NotUpdated" ? "keeps" : `${cause}, so its Pods may keep`;
      return `${result} the old values of ${names}${observeOnly ? "" : `; ${UNREAD_CONFIG[effect]}`}`;
    });
    return toNotes(workload, messages);
  });
}

function toNotes(object: Unstructured, messages: Iterable<string>, effect?: ObjectNote["effect"]): ObjectNote[] {
  const { group, kind } = getGroupVersionKind(object);
  const { namespace = "", name } = object.metadata;
  return [...messages].map((message) => ({ group, kind, namespace, name, message, ...effect && { effect } }));
}

function* explainChange(
  old: Unstructured | undefined,
  object: Unstructured,
  autoscalers: readonly Unstructured[],
  ctx: ChangeContext,
): Generator<string> {
  const { release, now } = ctx;
  let before: Unstructured | undefined;
  let after: Unstructured;
  try {
    after = applyOverrides(object, release, now);
    before = old && applyOverrides(old, release, now);
  } catch (error) {
    if (!(error instanceof MutationError)) throw error;
    return yield error.message;
  }
  // Only the new manifest counts, because it can remove a marker that the old one has set.
  const skip = findSkipMarker(after, old && after);
  if (ctx.hasDryRun && (skip || isPrerequisite(object))) return;
  if (skip) return yield `will not be ${old ? "updated" : "created"}, because it has ${skip.marker}`;
  if (old && isPrerequisite(object) && !release.spec.render.helm?.upgradeCRDs) {
    return yield "is in the chart's crds/, which is not upgraded without spec.render.helm.upgradeCRDs";
  }
  const describe = (from = object, to = object): unknown => changedFields(from, to).map(({ path, to }) => [path, to]);
  if (old ? !equalJson(describe(old, object), describe(before, after)) : !equalJson(object, after)) {
    const overrides = findMutationNames(object, release, now).map((name) => `mutation ${name}`);
    if (release.spec.desiredState === "Suspended") overrides.push("the suspension");
    yield `the result will differ because of ${overrides.join(" and ")}`;
  }
  if (!before || equalJson(before, after)) return;
  const namespace = resolveObjectNamespace(after, release, { namespaced: true });
  const located = { ...after, metadata: { ...after.metadata, namespace } };
  const ignore = resolveIgnoreRules(release, located, before, ctx, (rule) => !rule.applyChanges).paths;
  if (!equalJson(diffPaths(before, after), diffPaths(before, after, { ignore }))) {
    yield "changes to fields in spec.drift.ignore will not be applied";
  }
  const applied = resolveIgnoreRules(release, located, before, ctx, (rule) => rule.applyChanges === true).paths;
  const isRescaled = getField(before, "spec", "replicas") !== getField(after, "spec", "replicas") &&
    diffPaths({ spec: { replicas: 0 } }, { spec: { replicas: 1 } }, { ignore: applied }).length > 0;
  if (isRescaled && autoscalers.some((autoscaler) => isScaleTarget(autoscaler, object))) {
    yield "the replica count will not be applied once its autoscaler has scaled it";
  }
  if (!ctx.hasDryRun && mayRecreate(after, release) === true) {
    yield "will be deleted and recreated if an immutable field changes";
  }
}

function explainRemoval(old: Unstructured, release: Release): ObjectNote[] {
  const reason = isPrerequisite(old)
    ? "it is in the chart's crds/"
    : !release.spec.prune
    ? "spec.prune is false"
    : findKeepReason(old, "prune", release);
  if (reason) return toNotes(old, [`will not be deleted: ${reason}`], "Keep");
  if (!isStorage(old) && !isContainerKind(old)) return [];
  return toNotes(old, ["will be deleted only if Convoy's checks against data loss allow it"], "Delete");
}
