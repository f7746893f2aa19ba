/**
 * Predicts what a rollout does to the target cluster, for diffs and plans. It calls the checks of the rollout itself, and
 * sends only reads and dry runs.
 * @module
 */
import { goesToHub } from "../../api/mod.ts";
import { describeKeptFields } from "../../api/state/mod.ts";
import { equalJson } from "../../base/json/mod.ts";
import {
  type ApplyPreview,
  desiredObject,
  findAddedPaths,
  findMutationNames,
  findSkipMarker,
  ignoresDrift,
  impersonation,
  isAutoscaler,
  listKeptFields,
  OWNER_LABEL,
  previewApply,
  previewNamespace,
  resolveIgnoreRules,
} from "../../cluster/apply/mod.ts";
import { compareWithoutSuffix, diffPaths, SERVER_METADATA } from "../../cluster/drift/mod.ts";
import { confirmResource } from "../../cluster/target/mod.ts";
import type { Resource, Unstructured } from "../../kube/client/mod.ts";
import {
  getGroupVersionKind,
  isPrerequisite,
  selectManagedObjects,
  unmarkPrerequisite,
} from "../../render/pipeline/mod.ts";
import {
  type ObjectPreview,
  type ObjectsInput,
  orUnknown,
  type PreviewInput,
  type RolloutPreview,
  unlessBlocked,
} from "./object_preview.ts";
import { entryId, entryKey, managedEntries, type ManagedEntry } from "../../status/inventory/mod.ts";
import { createManifestFinder } from "../../hub/mod.ts";
import { previewCrd } from "../changes/crds.ts";
import { findExpiredJobs, hasTtl } from "../changes/finished_jobs.ts";
import { isUnchecked } from "../common/mod.ts";
import {
  type ApplyItem,
  applyOverridesOrBlock,
  findCustomKinds,
  findLegacySyncHooks,
  resolveItems,
} from "../desired/mod.ts";
import { createChangeFinder } from "../changes/manifest_changes.ts";
import { findPast } from "../changes/past.ts";
import { findUntracked } from "../changes/untracked.ts";
import { findUnchangedManifests } from "../changes/unchanged_manifests.ts";
import { mapLimit } from "../../base/runtime/mod.ts";
import type { ChangeSet } from "../changes/change_set.ts";
import { previewPrune, toObjectPreviews } from "./preview_removal.ts";
import { findFirstHold, RENDER_GATES } from "../gates/gates.ts";
import { findRefusedItems } from "../gates/refusals.ts";

/**
 * @param isInventoryOnly omits `spec.createNamespace`, the CRDs from `crds/` and what a restore has left untracked
 * @throws Error if the rollout would not start, TransportError if the cluster becomes unreachable
 */
export async function previewRollout(input: PreviewInput, isInventoryOnly: boolean): Promise<RolloutPreview> {
  const { results, warning } = await previewObjects(input, isInventoryOnly);
  return { ...toSides(isInventoryOnly ? results.map((one) => withoutSuffixChange(input, one)) : results), warning };
}

/**
 * For an observe-only Release, reports an object as unchanged if it differs only in the suffix that Flux appends to a
 * chart's version. The `InSync` condition ignores that suffix too.
 */
function withoutSuffixChange<T extends Omit<ObjectPreview, "key">>({ release }: PreviewInput, preview: T): T {
  const { live, desired, effect, cause } = preview;
  const same = live && desired && !effect && !cause && compareWithoutSuffix(release, live);
  return same && diffPaths(live, desired, { same }).length === 0 ? { ...preview, desired: live } : preview;
}

/** Compares the live objects with the Render as it is stored, without overrides, gates or the rules for pruning. */
export async function compareDrift(input: PreviewInput): Promise<RolloutPreview> {
  const { release, rendered: { objects }, now } = input;
  const { items, stale } = await resolveObjects(input, objects, managedEntries(input.inventory));
  const expired = new Set(await findFinishedJobs(input, items));
  const results = await mapLimit(
    items.filter((item) => !expired.has(item)),
    (item) =>
      orUnknown(entryKey(item), async () => {
        const applied = await dryRunItem(input, item, { skipsValidation: true });
        const { live, desired, isIgnored, kept: _, ...preview } = applied ?? { desired: item.object };
        const names = live === desired || isIgnored ? [] : findMutationNames(item.object, release, now);
        const note = names.length > 0 ? `is patched by mutation ${names.join(", ")}, which is not drift` : undefined;
        return withoutSuffixChange(input, { ...preview, live, desired: isIgnored ? live : desired, note });
      }),
  );
  const extra: ChangeSet = new Map(release.spec.prune ? stale.map((entry) => [entry, { action: "Delete" }]) : []);
  return toSides([...results, ...await toObjectPreviews(input, extra, false)]);
}

function toSides(results: readonly ObjectPreview[]): RolloutPreview {
  return {
    live: results.flatMap(({ live }) => live ? stripServerFields(live) : []),
    desired: results.flatMap(({ desired }) => desired ? stripServerFields(desired) : []),
    unknown: results.flatMap(({ key, error }) => error ? { ...key, change: "Unknown", message: error } : []),
    addedFields: results.flatMap(({ key, added }) => added?.length ? { ...key, paths: added } : []),
    notes: results.flatMap(({ key, note, kept, effect }) => {
      const message = kept?.length ? describeKeptFields(kept) : note;
      return message ? { ...key, message, effect: effect === "HandOver" ? "Keep" : effect } : [];
    }),
  };
}

/**
 * Returns the result for each object, unmasked. `holds` are what the deletions wait for.
 * @throws BlockedRolloutError, or TransportError if the cluster becomes unreachable
 */
export async function previewObjects(input: ObjectsInput, isInventoryOnly = false): Promise<{
  results: ObjectPreview[];
  items: ApplyItem[];
  /** With overrides, and including hooks. */
  objects: readonly Unstructured[];
  holds: string[];
  warning: string | undefined;
}> {
  const { release, target, rendered, inventory, now } = input;
  const { objects } = unlessBlocked(applyOverridesOrBlock(rendered.objects, release, now));
  unlessBlocked(await findFirstHold(input, RENDER_GATES, { objects, target }));
  // The first rollout after a restore also prunes what was applied after the backup.
  const untracked = isUnchecked(release) && !isInventoryOnly
    ? await findUntracked({ ...input, inventory: () => inventory })
    : { entries: [], listErrors: [] };
  const { items, stale } = await resolveObjects(input, objects, [...managedEntries(inventory), ...untracked.entries]);
  const { changes, holds } = await previewPrune(input, { items, objects }, stale);
  const removals = await toObjectPreviews(input, changes, input.plan !== undefined);
  // The replica count stays while its autoscaler moves to another Release.
  const isMoving = removals.some(({ key, effect }) => effect === "HandOver" && isAutoscaler(key));
  const manifests = isMoving ? undefined : rendered.objects;
  const refused = await findRefusedItems({ ...input, objects }, items);
  const untrackedIds = new Set(untracked.entries.map(entryId));
  const results = [
    ...isInventoryOnly ? [] : await previewPrerequisites(input, items, objects.filter(isPrerequisite)),
    ...items.filter(({ id }) => refused.has(id)).map((item): ObjectPreview => ({
      key: entryKey(item),
      cause: "NotGranted",
      error: `NotGranted: ${refused.get(item.id)}`,
    })),
    ...await previewItems(
      input,
      items.filter(({ id, object }) => !refused.has(id) && (input.plan?.isChanged(object) ?? true)),
      objects,
      manifests,
    ),
    ...removals.map((preview) => untrackedIds.has(entryId(preview.key)) ? omitContent(preview) : preview),
  ];
  return {
    results,
    items,
    objects,
    holds,
    warning: untracked.listErrors.length === 0
      ? undefined
      : "some kinds cannot be listed, so this preview may miss objects that were applied after the backup and that the rollout prunes",
  };
}

async function resolveObjects(
  { release, target, inventory, rendered }: PreviewInput,
  objects: readonly Unstructured[],
  entries: readonly ManagedEntry[],
): Promise<{ items: ApplyItem[]; stale: ManagedEntry[] }> {
  const legacy = findLegacySyncHooks({ release, inventory: () => inventory }, rendered.renderRef, objects);
  const managed = [...selectManagedObjects(objects), ...legacy];
  const items = unlessBlocked(await resolveItems(managed, release, target, objects.filter(isPrerequisite), entries));
  // An object that has become a hook or has moved to crds/ leaves the inventory, but is not pruned.
  const find = createManifestFinder(objects, release, { hooks: true });
  const ids = new Set(items.map(({ id }) => id));
  return { items, stale: entries.filter((entry) => !ids.has(entryId(entry)) && !find(entryKey(entry))) };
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

/** Covers `spec.createNamespace` and a chart's `crds/`. */
async function previewPrerequisites(
  input: ObjectsInput,
  items: readonly ApplyItem[],
  prerequisites: readonly Unstructured[],
): Promise<ObjectPreview[]> {
  const { release, target } = input;
  const key = { group: "", kind: "Namespace", namespace: "", name: release.spec.render.targetNamespace ?? "" };
  const namespace = await orUnknown(key, async () => {
    const warnings: string[] = [];
    const change = items.some(({ id }) => id === entryId(key))
      ? undefined
      : await previewNamespace(target, release, (text) => warnings.push(text));
    return { live: change?.live, desired: change?.result, warnings };
  });
  const manifests = prerequisites.filter((object) => input.plan?.isChanged(object) ?? true).map(unmarkPrerequisite)
    .filter((manifest) => !findSkipMarker(manifest));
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
  const { release, plan } = input;
  const expired = new Set(await findFinishedJobs(input, items));
  const customKinds = findCustomKinds(objects);
  const findDeployed = createManifestFinder(input.deployed, release);
  return await mapLimit(items, (item) =>
    orUnknown(entryKey(item), async () => {
      const { object, group, kind } = item;
      const isNew = !equalJson(findDeployed(item), object);
      const isCustom = customKinds.has(`${group}/${kind}`);
      if (expired.has(item)) return { note: isNew ? "will not run again: it has completed" : undefined };
      const preview = await dryRunItem(input, item, { manifests, skipsValidation: isCustom }, isNew);
      if (preview) return preview;
      if (isCustom && !plan) return { desired: object };
      return { error: `kind ${kind} in ${object.apiVersion} is not served by the cluster`, cause: "Unserved" };
    }));
}

/**
 * Caches the result of `createChangeFinder`, so that a preview loads the earlier manifests once instead of once per
 * object.
 */
const changeFinders = new WeakMap<ObjectsInput, ReturnType<typeof createChangeFinder>>();

/** Returns undefined if the cluster does not serve the kind. @param isNew whether the manifest has changed */
async function dryRunItem(
  input: ObjectsInput,
  item: ApplyItem,
  settings: { manifests?: readonly Unstructured[] | undefined; skipsValidation: boolean },
  isNew = false,
): Promise<Omit<ObjectPreview, "key"> | undefined> {
  const { release, target, signal, plan } = input;
  const { object, group } = item;
  // An item also lacks a resource if its discovery failed, and its object may then exist.
  const resource = item.resource ?? (findSkipMarker(object) ? undefined : await findResource(input, item));
  if (!resource && !findSkipMarker(object)) return undefined;
  const desired = resource ? desiredObject(object, release, resource) : object;
  // Objects in the hub are compared with the user's own permissions.
  const identity = goesToHub(release, group) ? {} : impersonation(release);
  const warnings: string[] = [];
  const onWarning = (text: string): void => void warnings.push(text);
  const past = findPast({ ...input, status: release.status ?? {} }, input.rendered.renderRef, item, !plan);
  const findChange = changeFinders.getOrInsertComputed(
    input,
    () => createChangeFinder({ ...input, status: release.status ?? {} }, input.rendered),
  )(item);
  const options = { ...identity, ...settings, signal, onWarning, isStrict: plan !== undefined, past, findChange };
  let outcome = await previewApply(target, resource!, desired, release, options);
  const giver = outcome.kind === "conflict" && plan?.findGiver(outcome.owner, item);
  if (giver) {
    // After the handover, the apply has the result that it would have for the current owner.
    const owner = { ...release, metadata: giver.metadata };
    outcome = await previewApply(target, resource!, desiredObject(object, owner, resource!), owner, options);
  }
  // "irreversible" means that the cluster refuses to set a field back to the manifest's value. For a plan, report the
  // cluster's error. A plan needs no predicted object, because it computes its diff separately.
  if (plan && outcome.kind === "irreversible") throw outcome.rejection;
  return { ...describeOutcome(input, desired, outcome, isNew), warnings };
}

/**
 * Returns the API resource for the item's kind, or undefined if the cluster does not serve it. For a plan, a kind that
 * the cached discovery lacks is looked up on the cluster again, because a plan is computed only once and would keep a
 * wrong result.
 */
async function findResource({ target, plan }: ObjectsInput, item: ApplyItem): Promise<Resource | undefined> {
  const { group, kind, version } = item;
  if (!plan) return await target.resourceFor({ group, kind, version });
  const found = await confirmResource(target, { group, kind, version });
  return "hasApiVersion" in found ? undefined : found;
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
  { release, target }: PreviewInput,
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
    const { reason, marker } = outcome.skipped;
    const origin = reason === "CreateOnly" ? ", or its chart creates it only if a lookup finds nothing" : "";
    const note = `will not be ${live ? "updated" : "applied"}, because it has ${marker}${origin}`;
    return { live, desired: live, note: isNew ? note : undefined };
  }
  if (!live) return { desired: object };
  if (outcome.recreated) {
    return {
      live,
      desired: object,
      effect: "Recreate",
      immutable: outcome.immutable,
      note: "will be deleted and recreated, because an immutable field changes",
    };
  }
  const ignore = resolveIgnoreRules(release, manifest, live, target).paths;
  const changed = diffPaths(live, object, { ignore });
  // In a rollout, ignored fields count too, because a suspension scales a workload even if its replica count is
  // ignored.
  const isChanged = changed.length > 0 || diffPaths(live, object).length > 0;
  const added = ignoresDrift(manifest, live) ? [] : findAddedPaths(live, manifest, ignore, changed);
  const kept = isChanged ? listKeptFields(object) : [];
  return {
    live,
    desired: isChanged ? object : live,
    added,
    isIgnored: changed.length === 0 && !outcome.changesIgnored,
    kept,
  };
}

function stripServerFields({ status: _, metadata, ...rest }: Unstructured): Unstructured {
  const isServerField = (key: string): boolean => key !== "deletionTimestamp" && SERVER_METADATA.has(key);
  const fields = Object.entries(metadata).filter(([key]) => !isServerField(key));
  return { ...rest, metadata: Object.fromEntries(fields) } as unknown as Unstructured;
}
