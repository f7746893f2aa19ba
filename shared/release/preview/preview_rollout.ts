/**
 * Predicts what a rollout does to the target cluster, for diffs and plans. It calls the checks of the rollout itself, and
 * sends only reads and dry runs.
 * @module
 */
import { goesToHub } from "../../api/mod.ts";
import { equalJson } from "../../base/json/mod.ts";
import {
  type ApplyPreview,
  desiredObject,
  findAddedPaths,
  findMutationNames,
  findSkip,
  ignoresDrift,
  impersonation,
  OWNER_LABEL,
  previewApply,
  previewNamespace,
  resolveIgnoreRules,
} from "../../cluster/apply/mod.ts";
import { diffPaths, SERVER_METADATA } from "../../cluster/drift/mod.ts";
import type { Unstructured } from "../../kube/client/mod.ts";
import {
  getGroupVersionKind,
  isPrerequisite,
  isSyncHook,
  selectManagedObjects,
  unmarkPrerequisite,
} from "../../render/pipeline/mod.ts";
import {
  mapLimit,
  type ObjectPreview,
  type ObjectsInput,
  orUnknown,
  type PreviewInput,
  type RolloutPreview,
} from "./object_preview.ts";
import { entryId, entryKey, managedEntries } from "../../status/inventory/mod.ts";
import { createManifestFinder } from "../../hub/mod.ts";
import { previewCrd } from "../changes/crds.ts";
import { findExpiredJobs, hasTtl } from "../changes/finished_jobs.ts";
import { Blocked } from "../common/blocked.ts";
import { checkGrantedObjects } from "../gates/granted_objects.ts";
import { checkHubObjects } from "../gates/hub_objects.ts";
import { isUnchecked } from "../common/queries.ts";
import { type ApplyItem, findCustomKinds, resolveItems } from "../desired/items.ts";
import { findLegacySyncHooks } from "../desired/legacy_hooks.ts";
import { applyOverrides } from "../desired/desired_state.ts";
import { findUntracked } from "../changes/untracked.ts";
import { findUnchangedManifests } from "../changes/unchanged_manifests.ts";
import { previewStale } from "./preview_stale.ts";

/** @throws Error if the rollout would not start, TransportError if the cluster becomes unreachable */
export async function previewRollout(input: PreviewInput): Promise<RolloutPreview> {
  const { results, warning } = await previewObjects(input);
  return {
    live: results.flatMap(({ live }) => live ? stripServerFields(live) : []),
    desired: results.flatMap(({ desired }) => desired ? stripServerFields(desired) : []),
    unknown: results.flatMap(({ key, error }) => error ? { ...key, change: "Unknown", message: error } : []),
    addedFields: results.flatMap(({ key, added }) => added?.length ? { ...key, paths: added } : []),
    notes: results.flatMap(({ key, note }) => note ? { ...key, message: note } : []),
    warning,
  };
}

/** A gate or an invalid Render keeps the rollout from starting. */
export class BlockedRolloutError extends Error {}

/**
 * Returns the result for each object, unmasked. `pruneHold` is the reason why the deletions wait for a confirmation.
 * @throws BlockedRolloutError, or TransportError if the cluster becomes unreachable
 */
export async function previewObjects(input: ObjectsInput): Promise<{
  results: ObjectPreview[];
  items: ApplyItem[];
  pruneHold: string | undefined;
  warning: string | undefined;
}> {
  const { release, target, rendered, inventory, isDrift, now } = input;
  const { objects } = isDrift ? rendered : unlessBlocked(applyOverrides(rendered.objects, release, now));
  if (!isDrift) {
    unlessBlocked(checkHubObjects(objects, release, target.grant !== undefined));
    unlessBlocked(await checkGrantedObjects(objects, release, target));
  }
  // The first rollout after a restore also prunes what was applied after the backup.
  const untracked = isUnchecked(release) && !input.isInventoryOnly
    ? await findUntracked({ ...input, inventory: () => inventory })
    : { entries: [], listErrors: [] };
  const entries = [...managedEntries(inventory), ...untracked.entries];
  const prerequisites = objects.filter(isPrerequisite);
  const legacy = findLegacySyncHooks({ release, inventory: () => inventory }, rendered.renderRef, objects);
  const managed = [...selectManagedObjects(objects), ...legacy];
  const items = unlessBlocked(await resolveItems(managed, release, target, prerequisites, entries));
  // An object that has become a hook or has moved to crds/ leaves the inventory, but is not pruned.
  const find = createManifestFinder(objects, release, { hooks: true });
  const ids = new Set(items.map(({ id }) => id));
  const stale = entries.filter((entry) => !ids.has(entryId(entry)) && !find(entryKey(entry)));
  if (!isDrift && stale.length > 0 && items.length === 0 && !release.spec.allowEmpty && !objects.some(isSyncHook)) {
    throw new BlockedRolloutError(
      `${rendered.revision} has no objects, so nothing would be deleted without spec.allowEmpty: true`,
    );
  }
  const removals = await previewStale(input, items, stale);
  // The replica count stays while its autoscaler moves to another Release.
  const manifests = removals.isAutoscalerMoving || isDrift ? undefined : rendered.objects;
  const untrackedIds = new Set(untracked.entries.map(entryId));
  const results = [
    ...input.isInventoryOnly ? [] : await previewPrerequisites(input, items, prerequisites),
    ...await previewItems(
      input,
      items.filter(({ object }) => input.plan?.isChanged(object) ?? true),
      objects,
      manifests,
    ),
    ...removals.previews.map((preview) => untrackedIds.has(entryId(preview.key)) ? omitContent(preview) : preview),
  ];
  return {
    results,
    items,
    pruneHold: removals.hold,
    warning: untracked.listErrors.length === 0
      ? undefined
      : "some kinds cannot be listed, so the rollout may prune more objects that were applied after the backup",
  };
}

/** The Render of an untracked object is lost, so it is unknown which of its values come from a Secret. */
function omitContent({ live, note, ...preview }: ObjectPreview): ObjectPreview {
  if (!live) return { ...preview, note };
  const { apiVersion, kind, metadata: { name, namespace, labels } } = live;
  const metadata = { name, ...namespace && { namespace }, labels: { [OWNER_LABEL]: labels?.[OWNER_LABEL] ?? "" } };
  return {
    ...preview,
    live: { apiVersion, kind, metadata },
    note: note ?? "will be deleted. It was applied after the backup, so its content is not shown",
  };
}

function unlessBlocked<T>(result: T | Blocked): T {
  if (result instanceof Blocked) {
    throw new BlockedRolloutError(`The rollout would fail with ${result.reason}: ${result.message}`);
  }
  return result;
}

/** Covers `spec.createNamespace` and a chart's `crds/`. */
async function previewPrerequisites(
  input: ObjectsInput,
  items: readonly ApplyItem[],
  prerequisites: readonly Unstructured[],
): Promise<ObjectPreview[]> {
  const { release, target } = input;
  const key = { group: "", kind: "Namespace", namespace: "", name: release.spec.render.targetNamespace ?? "" };
  const namespace = await orUnknown(key, async () => {
    const change = items.some(({ id }) => id === entryId(key)) ? undefined : await previewNamespace(target, release);
    return { live: change?.live, desired: change?.result };
  });
  const manifests = prerequisites.filter((object) => input.plan?.isChanged(object) ?? true).map(unmarkPrerequisite)
    .filter((manifest) => !findSkip(manifest));
  const crds = await mapLimit(manifests, (manifest) => {
    const key = entryKey({ ...getGroupVersionKind(manifest), ...manifest.metadata });
    return orUnknown(key, () => previewCrd(input, manifest));
  });
  return [namespace, ...crds];
}

async function previewItems(
  input: ObjectsInput,
  items: readonly ApplyItem[],
  objects: readonly Unstructured[],
  manifests: readonly Unstructured[] | undefined,
): Promise<ObjectPreview[]> {
  const { release, target, signal, isDrift, now, plan } = input;
  const expired = new Set(await findFinishedJobs(input, items));
  const customKinds = findCustomKinds(objects);
  const findDeployed = createManifestFinder(input.deployed, release);
  return await mapLimit(items, (item) =>
    orUnknown(entryKey(item), async () => {
      const { object, group, kind, version } = item;
      const isNew = !isDrift && !equalJson(findDeployed(item), object);
      const isCustom = customKinds.has(`${group}/${kind}`);
      if (expired.has(item)) return { note: isNew ? "will not run again: it has completed" : undefined };
      // An item also lacks a resource if its discovery failed, and its object may then exist.
      const resource = item.resource ??
        (findSkip(object) ? undefined : await target.resourceFor({ group, kind, version }));
      if (!resource && !findSkip(object)) {
        if (isDrift || (isCustom && !plan)) return { desired: object };
        return { error: `kind ${kind} in ${object.apiVersion} is not served by the cluster`, cause: "Unserved" };
      }
      const desired = resource ? desiredObject(object, release, resource) : object;
      // Objects in the hub are compared with the user's own permissions.
      const identity = goesToHub(release, group) ? {} : impersonation(release);
      const options = {
        ...identity,
        signal,
        manifests,
        skipsValidation: isDrift || isCustom,
        isStrict: plan !== undefined,
      };
      let outcome = await previewApply(target, resource!, desired, release, options);
      const giver = outcome.kind === "conflict" && plan?.findGiver(outcome.owner, item);
      if (giver) {
        // After the handover, the apply has the result that it would have for the current owner.
        const owner = { ...release, metadata: giver.metadata };
        outcome = await previewApply(target, resource!, desiredObject(object, owner, resource!), owner, options);
      }
      const preview = describeOutcome(input, desired, outcome, isNew);
      if (!isDrift) return preview;
      const names = findMutationNames(object, release, now);
      const isMutated = names.length > 0 && preview.live !== preview.desired;
      return {
        ...preview,
        note: isMutated ? `is patched by mutation ${names.join(", ")}, which is not drift` : undefined,
      };
    }));
}

/** Returns the Jobs that their TTL has removed and that the rollout does not create again. */
async function findFinishedJobs(input: PreviewInput, items: readonly ApplyItem[]): Promise<ApplyItem[]> {
  const ctx = { ...input, status: input.release.status ?? {} };
  const jobs = items.filter(hasTtl);
  const known = managedEntries(input.inventory);
  const unchanged = await findUnchangedManifests(ctx, jobs, known);
  const { renderRef } = input.rendered;
  const entries = known.map((entry) => ({ ...entry, renderRef, unchanged: unchanged.has(entryId(entry)) }));
  return await findExpiredJobs(ctx, jobs, new Map(entries.map((entry) => [entryId(entry), entry])));
}

function describeOutcome(
  { release, target, isDrift }: PreviewInput,
  manifest: Unstructured,
  outcome: ApplyPreview,
  isNew: boolean,
): Omit<ObjectPreview, "key"> {
  const { live } = outcome;
  if (outcome.kind === "conflict") {
    return { error: `it belongs to Release ${outcome.owner}`, cause: "Conflict", owner: outcome.owner };
  }
  if (outcome.kind === "terminating") {
    return { live, desired: manifest, note: "is terminating, and will be created again after its deletion" };
  }
  const { object } = outcome;
  if (outcome.kind === "irreversible") {
    return {
      live,
      desired: object,
      cause: "Irreversible",
      note: "the cluster rejects this change, so the apply will fail",
    };
  }
  if (outcome.skipped) {
    const note = `will not be ${live ? "updated" : "applied"}, because it has ${outcome.skipped.marker}`;
    return { live, desired: live, note: isNew ? note : undefined };
  }
  if (!live) return { desired: object };
  if (outcome.recreated) {
    return {
      live,
      desired: object,
      effect: "Recreate",
      note: "will be deleted and recreated, because an immutable field changes",
    };
  }
  const ignore = resolveIgnoreRules(release, manifest, live, target).paths;
  const changed = diffPaths(live, object, { ignore });
  // In a rollout, ignored fields count too, because a suspension scales a workload even if its replica count is
  // ignored.
  const isChanged = changed.length > 0 || (!isDrift && diffPaths(live, object).length > 0);
  const added = ignoresDrift(manifest, live) ? [] : findAddedPaths(live, manifest, ignore, changed);
  return { live, desired: isChanged ? object : live, added };
}

function stripServerFields({ status: _, metadata, ...rest }: Unstructured): Unstructured {
  const isServerField = (key: string): boolean => key !== "deletionTimestamp" && SERVER_METADATA.has(key);
  const fields = Object.entries(metadata).filter(([key]) => !isServerField(key));
  return { ...rest, metadata: Object.fromEntries(fields) } as unknown as Unstructured;
}
