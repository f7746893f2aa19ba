/** Selects the hooks of a Render and puts them in execution order. @module */
import type { HistoryEntry } from "../../api/history/mod.ts";
import { findSkipMarker } from "../../cluster/apply/mod.ts";
import { isFiniteCustomKind } from "../../cluster/health/mod.ts";
import type { Unstructured } from "../../kube/client/mod.ts";
import {
  applyRank,
  getGroupVersionKind,
  type HookPhase,
  hookPhases,
  type HookSettings,
  hookSettings,
  isHook,
  isPreRollbackHook,
  type RolloutAction,
  runsToCompletion,
} from "../../render/pipeline/mod.ts";

/** Helm's install order. All other kinds follow alphabetically. */
const HELM_KIND_ORDER: readonly string[] = `PriorityClass Namespace NetworkPolicy ResourceQuota LimitRange
  PodSecurityPolicy PodDisruptionBudget ServiceAccount Secret ConfigMap StorageClass PersistentVolume
  PersistentVolumeClaim CustomResourceDefinition ClusterRole ClusterRoleBinding Role RoleBinding Service DaemonSet Pod
  ReplicationController ReplicaSet Deployment HorizontalPodAutoscaler StatefulSet Job CronJob IngressClass Ingress
  APIService MutatingWebhookConfiguration ValidatingWebhookConfiguration`.split(/\s+/);

/** A hook of a Render in one of its phases. `name` and `phase` are the key of its record. */
export interface RenderHook extends HookSettings {
  name: string;
  phase: HookPhase;
  /** Hooks of one phase run in this order. Equal numbers run concurrently. */
  order: number;
  /** The position of a Sync hook. Kinds that workloads depend on come before the wave's objects, all others after them. */
  sync?: { wave: number; beforeObjects: boolean } | undefined;
  group: string;
  version: string;
  kind: string;
  object: Unstructured;
}

/** Whether the hook must complete before some workloads are applied. A database migration is an example. */
export function holdsWorkloads({ phase, runsToCompletion }: RenderHook): boolean {
  return runsToCompletion && (phase === "PreApply" || phase === "Sync");
}

/** What selects the hooks of a rollout. Its entry in `status.history` records it. */
export interface RolloutKind
  extends
    Pick<HistoryEntry, "completesInstall" | "moved" | "restores" | "restoredAction" | "provenPhases" | "argoHooks"> {
  action: RolloutAction;
}

/** Whether the hook holds data that stays on the cluster, as a ConfigMap, a Secret or an ExternalSecret does. */
function isConfiguration(object: Unstructured): boolean {
  return /(ConfigMap|Secret)$/.test(object.kind) && !hookSettings(object).deleteAfter.includes("Succeeded");
}

/**
 * Whether a rollback must apply this hook to restore its earlier content. The hook must hold configuration, as a
 * ConfigMap does, and must run in upgrades. A later upgrade may have overwritten such a hook.
 */
function isRestored(
  object: Unstructured,
  phase: HookPhase,
  { restoredAction: action, argoHooks }: RolloutKind,
): boolean {
  if (!action || !isConfiguration(object) || !hookPhases(object, "Upgrade", argoHooks).includes(phase)) return false;
  // A Secret that the rollout did not write can hold a random key that never ran.
  return object.kind !== "Secret" || (action !== "None" && hookPhases(object, action, argoHooks).includes(phase));
}

/** Returns the hooks that an upgrade to these objects would run, but that this rollout does not. */
export function selectSkippedHooks(
  objects: readonly Unstructured[],
  phases: readonly HookPhase[],
  kind: RolloutKind,
): RenderHook[] {
  if (kind.action !== "Rollback" && !kind.restores) return [];
  const selected = new Set(selectHooks(objects, phases, kind).map(({ name, phase }) => `${phase} ${name}`));
  return selectHooks(objects, phases, { action: "Upgrade", argoHooks: kind.argoHooks }).filter((
    { name, phase, runsToCompletion, deleteAfter },
  ) => !selected.has(`${phase} ${name}`) && (runsToCompletion || !deleteAfter.includes("Succeeded")));
}

/**
 * Returns the hooks that run in these phases of an install, upgrade or rollback. Fields of `rollout` adjust the list:
 * - `restores` is set if the rollout returns to content that ran before. It omits the hooks that must complete before
 *   workloads are applied, such as a migration Job, except for a rollback's `pre-rollback` hooks.
 * - `restoredAction` is set for a rollback. It adds the ConfigMap and Secret hooks that a later upgrade may have
 *   overwritten.
 * - `provenPhases` lists the phases whose hooks ran before the Release took over the application. It omits those
 *   hooks.
 * - `argoHooks` adds a chart's install hooks to an upgrade, and its upgrade hooks to an install, as Argo CD does.
 */
export function selectHooks(
  objects: readonly Unstructured[],
  phases: readonly HookPhase[],
  rollout: RolloutKind,
): RenderHook[] {
  const { action, completesInstall, restores, provenPhases, argoHooks } = rollout;
  const all = objects.filter(isHook);
  const getRecordName = createRecordNamer(all);
  return phases.filter((phase) => !provenPhases?.includes(phase)).flatMap((phase) => {
    const actions: RolloutAction[] = completesInstall && phase === "PostApply" ? [action, "Install"] : [action];
    const isInPhase = (object: Unstructured) => actions.some((one) => hookPhases(object, one).includes(phase));
    const names = new Set(all.filter(isInPhase).map(getRecordName));
    const added = new Set(
      all.filter((object) =>
        !names.has(getRecordName(object)) &&
        (isRestored(object, phase, rollout) || hookPhases(object, action, argoHooks).includes(phase))
      ),
    );
    const hooks = all.filter((object) => (isInPhase(object) || added.has(object)) && !findSkipMarker(object)).map(
      (object): RenderHook => {
        const settings = hookSettings(object);
        const kind = getGroupVersionKind(object);
        const beforeObjects = applyRank(kind.group, kind.kind) < applyRank("", "Pod");
        const sync = phase === "Sync" ? { wave: settings.weight, beforeObjects } : undefined;
        const isRepeated = argoHooks && action === "Install" && hookPhases(object, "Upgrade").length === 0;
        const isUpdatable = !object.immutable && !settings.runsToCompletion &&
          !isFiniteCustomKind(kind.group, kind.kind);
        return {
          ...settings,
          // `argoHooks` or a rollback can apply a hook more often than Helm would. Update such a hook's object in
          // place. Recreating it would lose keys that a Job has added, or a ServiceAccount's tokens.
          ...(added.has(object) || isRepeated) && isUpdatable && { deleteBefore: false },
          ...kind,
          name: getRecordName(object),
          phase,
          object,
          order: 0,
          sync,
        };
      },
    ).sort(compareHooks)
      .filter((hook) => !restores || !holdsWorkloads(hook) || (action === "Rollback" && isPreRollbackHook(hook.object)))
      // An install hook and an upgrade hook may share a name, but only one of them can be recorded.
      .filter((hook, _, list) =>
        hookPhases(hook.object, actions.at(-1)!).includes(phase) ||
        list.every((other) => other === hook || other.name !== hook.name) ||
        (added.has(hook.object) && hook === list.findLast(({ name }) => name === hook.name))
      );
    let order = 0;
    return hooks.map((hook, i) => {
      const previous = hooks[i - 1];
      // A hook waits for the previous hook only if that one runs to completion, as a Job does.
      if (
        previous?.runsToCompletion && (hook.weight !== previous.weight || hook.isSequential || !hook.runsToCompletion)
      ) order++;
      return { ...hook, order };
    });
  });
}

function compareHooks(a: RenderHook, b: RenderHook): number {
  const difference = a.weight - b.weight || Number(a.isSequential) - Number(b.isSequential);
  if (difference !== 0 || !a.isSequential) return difference || Number(a.runsToCompletion) - Number(b.runsToCompletion);
  // Helm compares names first, and kinds only for equal names.
  return compareText(a.object.metadata.name, b.object.metadata.name) || helmRank(a) - helmRank(b) ||
    compareText(a.kind, b.kind);
}

function helmRank({ kind }: RenderHook): number {
  return HELM_KIND_ORDER.includes(kind) ? HELM_KIND_ORDER.indexOf(kind) : HELM_KIND_ORDER.length;
}

function compareText(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

/** Names a record `name` for a Job or Pod and `Kind/name` otherwise. An ambiguous name also gets group and namespace. */
function createRecordNamer(hooks: readonly Unstructured[]): (object: Unstructured) => string {
  const short = (object: Unstructured) => {
    const { name } = object.metadata;
    return runsToCompletion(getGroupVersionKind(object)) ? name : `${object.kind}/${name}`;
  };
  const qualified = (object: Unstructured) => {
    const { group, kind } = getGroupVersionKind(object);
    const { namespace = "", name } = object.metadata;
    return `${group ? `${kind}.${group}` : kind}/${namespace}/${name}`;
  };
  const byName = Map.groupBy(hooks, short);
  return (object) => new Set(byName.get(short(object))!.map(qualified)).size > 1 ? qualified(object) : short(object);
}
