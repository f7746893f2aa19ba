/**
 * Applies overrides to rendered objects: active mutations, and scaling to 0 while `spec.desiredState` is Suspended.
 * Applies and drift checks share these pure functions. The Render is not modified.
 *
 * @module
 */
import type { Release } from "../../../api/mod.ts";
import { hasExpired } from "../../../api/state/mod.ts";
import { canonicalJson, cloneJson, equalJson, isObject, type JsonObject } from "../../../base/json/mod.ts";
import { jsonPatch, mergePatch, PatchError } from "../../../kube/patch/mod.ts";
import { parseApiVersion, parseKubeMessage, StatusError, type Unstructured } from "../../../kube/client/mod.ts";
import { findSkipMarker } from "../common/annotations.ts";
import { findDroppedFields, mergeByKey, type MissingItems } from "./mutation_lists.ts";
import { ObjectSizes } from "../common/size_limits.ts";
import { withCurrentSwitch } from "./switched.ts";

type Mutation = NonNullable<Release["spec"]["mutations"]>[number];
type MutationStatus = NonNullable<NonNullable<Release["status"]>["mutations"]>[number];

/** Thrown when a mutation cannot be applied. The message names the mutation, the object and the fix. */
export class MutationError extends Error {
  override readonly name = "MutationError";
}

/** The field manager for the patches of lifecycle actions. */
export const LIFECYCLE_MANAGER = "convoy-lifecycle";
/** Records the replica count that a workload had before it was suspended. */
export const REPLICAS_ANNOTATION = "convoy.kumodo.io/replicas";
/** Marks a workload whose replica count comes only from a mutation, so that the count is removed with the mutation. */
export const MUTATED_REPLICAS_ANNOTATION = "convoy.kumodo.io/mutated-replicas";

/** The Convoy, Argo CD and Helm annotations that make an object a hook during rendering. */
const HOOK_ANNOTATIONS = ["convoy.kumodo.io/hook", "argocd.argoproj.io/hook", "helm.sh/hook"];

/** Kinds with `spec.replicas`, by `group/Kind`. */
const SCALED_KINDS = new Set([
  "apps/Deployment",
  "apps/StatefulSet",
  "apps/ReplicaSet",
  "/ReplicationController",
  "argoproj.io/Rollout",
]);

/** Returns the mutations that have not expired at `now` (ms since the epoch). An applied one outlasts a freeze. */
export function activeMutations({ spec, status }: Pick<Release, "spec" | "status">, now: number): readonly Mutation[] {
  const frozen = status?.freeze && Date.parse(status.freeze.expiresAt) > now ? status.mutations ?? [] : [];
  return (spec.mutations ?? []).filter((mutation) =>
    !hasExpired({ status }, mutation, now) ||
    frozen.some(({ name, expiresAt }) => name === mutation.name && expiresAt === mutation.expiresAt)
  );
}

/** Returns the milliseconds until the Release's pin or next mutation expires, or Infinity if none will. */
export function msUntilExpiry({ spec }: Pick<Release, "spec">, now: number): number {
  const expiries = [spec.pin, ...(spec.mutations ?? [])].flatMap((p) => p?.expiresAt ? [Date.parse(p.expiresAt)] : []);
  return Math.min(Infinity, ...expiries.filter((expiry) => expiry > now).map((expiry) => expiry - now));
}

/** Returns a key that identifies the overrides active at `now`, or "" if there are none. */
export function overridesKey(release: Pick<Release, "spec" | "status">, now: number): string {
  const mutations = activeMutations(release, now);
  const isSuspended = release.spec.desiredState === "Suspended";
  if (mutations.length === 0 && !isSuspended) return "";
  return canonicalJson([
    isSuspended,
    // The last patch form is appended only if set, so that the stored keys of other mutations stay valid.
    mutations.map((m) => [
      m.target,
      m.jsonPatch,
      m.mergePatch,
      ...m.strategicMergePatch ? [m.strategicMergePatch, m.updateOnly ?? false] : [],
    ]),
  ]);
}

/** Whether suspending a Release scales objects of this kind to 0 replicas. */
export function isScaled({ group, kind }: { group: string; kind: string }): boolean {
  return SCALED_KINDS.has(`${group}/${kind}`);
}

/** Whether suspending a Release modifies objects of this kind. */
export function isSuspendable(key: { group: string; kind: string }): boolean {
  return isScaled(key) || isCronJob(key);
}

function isCronJob({ group, kind }: { group: string; kind: string }): boolean {
  return group === "batch" && kind === "CronJob";
}

/** Returns a copy with the active overrides applied, or the object itself if none match. @throws MutationError */
export function applyOverrides(
  object: Unstructured,
  release: Pick<Release, "spec" | "status">,
  now: number,
): Unstructured {
  return overrideObject(activeMutations(release, now), object, release.spec);
}

/** One mutation's effect on one object. */
interface MutationStep extends MissingItems {
  mutation: Mutation;
  before: Unstructured;
  after: Unstructured;
}

function overrideObject(
  active: readonly Mutation[],
  object: Unstructured,
  spec: Release["spec"],
  onStep?: (step: MutationStep) => void,
): Unstructured {
  let mutated = withCurrentSwitch(object, spec);
  for (const mutation of active.filter((m) => isTarget(m, object, spec))) {
    const step = mutate(mutated, mutation);
    mutated = step.after;
    onStep?.(step);
  }
  if (hasReplicas(mutated) && !hasReplicas(object)) {
    mutated.metadata.annotations = { ...mutated.metadata.annotations, [MUTATED_REPLICAS_ANNOTATION]: "true" };
  }
  return spec.desiredState === "Suspended" ? suspendObject(mutated) : mutated;
}

function hasReplicas({ apiVersion, kind, spec }: Unstructured): boolean {
  return isObject(spec) && typeof spec.replicas === "number" && isScaled({ ...parseApiVersion(apiVersion), kind });
}

/** Applies the active overrides to all objects and returns the status of each mutation. @throws MutationError */
export function applyOverridesToAll(
  objects: readonly Unstructured[],
  release: Pick<Release, "spec" | "status">,
  now: number,
): { objects: readonly Unstructured[]; mutations: MutationStatus[] } {
  if (overridesKey(release, now) === "" && !release.spec.render?.convert) return { objects, mutations: [] };
  const active = activeMutations(release, now);
  const effects = new Map(active.map((m): [Mutation, MutationEffect] => [m, { objects: 0, isChanging: false }]));
  const sizes = new ObjectSizes();
  const overridden = objects.map((object) => {
    const next = overrideObject(active, object, release.spec, (step) => addStep(effects.get(step.mutation)!, step));
    const excess = next !== object && sizes.add(next);
    if (!excess) return next;
    const fix = "make the mutations smaller, or narrow their targets";
    throw new MutationError(
      `spec.mutations cannot be applied: ${object.kind} ${object.metadata.name} ${excess}; ${fix}`,
    );
  });
  const mutations = [...effects].map(([mutation, effect]): MutationStatus => {
    const { name, expiresAt } = mutation;
    const message = effect.objects === 0
      ? `the target matches no rendered object${groupHint(mutation, objects, release.spec)}`
      : effect.warning ?? (effect.isChanging ? undefined : "the patch changes nothing in the objects that it matches");
    return { name, objects: effect.objects, ...(expiresAt && { expiresAt }), ...(message && { message }) };
  });
  return { objects: overridden, mutations };
}

interface MutationEffect {
  objects: number;
  isChanging: boolean;
  /** The first unexpected result. */
  warning?: string | undefined;
}

function addStep(effect: MutationEffect, { mutation, before, after, added, skipped }: MutationStep): void {
  effect.objects++;
  const title = `${before.kind} ${before.metadata.name}`;
  if (skipped.length > 0) {
    effect.warning ??= `${title} has no ${formatPaths(skipped)}, so the patch for it is not applied. ` +
      "Remove the mutation, or replace it with one that uses the current name of the list item";
  }
  if (equalJson(before, after)) return;
  effect.isChanging = true;
  if (effect.warning) return;
  const dropped = mutation.mergePatch ? findDroppedFields(before, mutation.mergePatch as JsonObject) : [];
  // A mutation is meant for an object that exists.
  const skip = findSkipMarker(before, before);
  if (dropped.length > 0) {
    effect.warning = `mergePatch replaces whole lists, so ${title} loses ${dropped.slice(0, 3).join("; ")}. ` +
      "To keep them, use strategicMergePatch or jsonPatch";
  } else if (skip && findSkipMarker(after, after)) {
    effect.warning = `${title} is not updated, because it has ${skip.marker}`;
  } else if (added.length > 0) {
    effect.warning = `the patch adds ${
      formatPaths(added)
    } to ${title}. To change only existing items, set updateOnly: true`;
  }
}

function formatPaths(paths: readonly string[]): string {
  return paths.slice(0, 3).join(", ") + (paths.length > 3 ? " and more" : "");
}

export function findMutationNames(
  object: Unstructured,
  release: Pick<Release, "spec" | "status">,
  now: number,
): string[] {
  return activeMutations(release, now).filter((m) => isTarget(m, object, release.spec)).map((m) => m.name);
}

/** Returns a hint if the mutation would match an object with a different `target.group`, which is easy to omit. */
function groupHint(mutation: Mutation, objects: readonly Unstructured[], spec: Release["spec"]): string {
  const groups = objects.map((object) => parseApiVersion(object.apiVersion).group);
  const index = objects.findIndex((object, i) =>
    isTarget({ ...mutation, target: { ...mutation.target, group: groups[i]! } }, object, spec)
  );
  return index < 0 ? "" : `: ${mutation.target.kind} is in API group "${groups[index]}"; set target.group`;
}

function isTarget({ target }: Mutation, object: Unstructured, { render }: Release["spec"]): boolean {
  const { name, namespace = render.targetNamespace ?? "default" } = object.metadata;
  const { group } = parseApiVersion(object.apiVersion);
  return matchesMutationTarget(target, { group, kind: object.kind, namespace, name });
}

export function matchesMutationTarget(
  target: Mutation["target"],
  { group, kind, namespace, name }: { group: string; kind: string; namespace: string; name: string },
): boolean {
  return target.group === group && target.kind === kind && (target.name === undefined || target.name === name) &&
    (target.namespace === undefined || target.namespace === namespace);
}

function mutate(object: Unstructured, mutation: Mutation): MutationStep {
  const fail = (cause: string) =>
    new MutationError(
      `spec.mutations[name=${mutation.name}] cannot be applied to ${object.kind} ${object.metadata.name}: ${cause}; ` +
        "correct or remove it with convoy mutate, or with a PUT to the Release's mutations subresource",
    );
  let next: unknown = cloneJson(object);
  let missing: MissingItems = { added: [], skipped: [] };
  const checkSize = () => {
    const excess = new ObjectSizes().add(next);
    if (excess) throw fail(`the result ${excess}`);
  };
  if (mutation.mergePatch) next = mergePatch(next as JsonObject, cloneJson(mutation.mergePatch) as JsonObject);
  try {
    if (mutation.strategicMergePatch) {
      const { merged, ...items } = mergeByKey(object, mutation.strategicMergePatch as JsonObject, mutation.updateOnly);
      next = merged;
      missing = items;
    }
  } catch (error) {
    if (!(error instanceof StatusError)) throw error;
    // The error quotes the object, which may contain Secret data.
    const [key] = parseKubeMessage(error.message, "MissingMergeKey");
    throw fail(
      key
        ? `a list item in strategicMergePatch lacks its merge key "${key}"`
        : "strategicMergePatch has an invalid directive, or a list whose items have the wrong type",
    );
  }
  for (const [i, operation] of (mutation.jsonPatch ?? []).entries()) {
    try {
      next = jsonPatch(next as JsonObject, [operation as JsonObject]);
    } catch (error) {
      if (!(error instanceof PatchError)) throw error;
      throw fail(`operation ${i} (${operation.op} ${operation.path}) failed`);
    }
    // Each copy can double the object.
    if (operation.op === "copy") checkSize();
  }
  checkSize();
  const changed = next as Unstructured;
  const same = isObject(next) && isObject(next.metadata) && changed.apiVersion === object.apiVersion &&
    changed.kind === object.kind && changed.metadata.name === object.metadata.name &&
    changed.metadata.namespace === object.metadata.namespace;
  if (!same) throw fail("apiVersion, kind, name and namespace cannot be changed");
  // Turning the object into a hook would remove it from the Release's inventory.
  const hook = HOOK_ANNOTATIONS.find((name) => {
    const value = changed.metadata.annotations?.[name];
    return value !== undefined && value !== object.metadata.annotations?.[name];
  });
  if (hook) throw fail(`annotation ${hook} can only be set in the manifest`);
  return { mutation, before: object, after: changed, ...missing };
}

function suspendObject(object: Unstructured): Unstructured {
  const key = { group: parseApiVersion(object.apiVersion).group, kind: object.kind };
  if (!isSuspendable(key)) return object;
  const spec = isObject(object.spec) ? object.spec : {};
  return { ...object, spec: { ...spec, ...(isCronJob(key) ? { suspend: true } : { replicas: 0 }) } };
}
