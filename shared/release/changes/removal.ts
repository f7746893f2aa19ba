/** Decides whether an object that a Release no longer needs is deleted. @module */
import {
  checkOwnership,
  formatOwner,
  impersonation,
  removeObject,
  type RemoveOutcome,
  wasApplied,
} from "../../cluster/apply/mod.ts";
import {
  allowsDataLoss,
  type DeleteOptions,
  type DeletionCause,
  DeletionGuard,
  type DeletionScope,
  type Denial,
  findKeepMarker,
  type RetainedObject,
} from "../../cluster/deletion/mod.ts";
import { DiscoveryError, isKubeMessage, keyOf, StatusError, type Unstructured } from "../../kube/client/mod.ts";
import {
  applyRank,
  getGroupVersionKind,
  listGeneratedSecrets,
  loadRedactor,
  tryGetRender,
  wasCreatedAsHook,
} from "../../render/pipeline/mod.ts";
import { entryId, type EntryKey, entryKey, type ManagedEntry } from "../../status/inventory/mod.ts";
import { forEachLimit } from "../../base/runtime/mod.ts";
import type { Uses } from "../context.ts";
import { isKnownApplied, type LastManifests, loadStoredObjects } from "../../hub/mod.ts";
import { activeRender, isOrphaned, type Release } from "../../api/mod.ts";
import { checkRollbackHold } from "./rollback_hold.ts";
import { locateEntry } from "./live.ts";
import { groupByRank, isDeletedOrRetired } from "../common/mod.ts";
import { formatObjectRef } from "../../base/format/mod.ts";
import { Buffer } from "node:buffer";
import { stringifyJson } from "../../base/json/mod.ts";
import { listGeneratedReferences, readObjectData, removeHashSuffix } from "../../render/inputs/mod.ts";
import { findObserved } from "./observers.ts";
import { findSecretUses } from "./secret_uses.ts";

/** A removal takes several round trips. The limit of the target cluster decides how many requests run at once. */
const CONCURRENT_REMOVALS = 64;

export type RemoveContext = Uses<"release" | "target" | "signal" | "peers" | "client">;

export interface RemoveOptions {
  cause: "prune" | "uninstall";
  manifests: LastManifests;
  /** The objects of the current Render. */
  desired?: readonly EntryKey[];
  /** Whether the current Render is the target of a rollback or a pin. */
  isRollback?: boolean | undefined;
  findUpdate?: DeletionScope["findUpdate"];
  /** Deletes an object if the guard allows it. Only the controller passes this. */
  remove?: typeof removeObject | undefined;
  /** The number of objects after which to stop. */
  limit?: number;
}

export type Outcome = Exclude<RemoveOutcome, { kind: "forbidden" }> | { kind: "failed"; reason: string };

/**
 * Yields the outcomes of one group of objects at a time, in reverse apply order. An object that stays also protects what
 * it needs in the later groups.
 */
export async function* walkRemovals(
  ctx: RemoveContext,
  entries: readonly ManagedEntry[],
  options: RemoveOptions,
): AsyncGenerator<Map<ManagedEntry, Outcome>> {
  const { cause, desired = [], findUpdate, remove, limit = Infinity } = options;
  const deleting = new Set(entries.map(entryId));
  const scope = { ...deletionScope(ctx, cause, deleting, desired), findUpdate };
  const deferred = new Map<ManagedEntry, Denial>();
  const observed = findObserved(ctx);
  let guard = new DeletionGuard(scope);
  let started = 0;
  for (const group of groupForDeletion(entries)) {
    const outcomes = new Map<ManagedEntry, Outcome>();
    await forEachLimit(group, async (entry) => {
      if (started - deferred.size >= limit) return;
      started++;
      const content = findContent(entry, deferred.keys());
      const observer = observed.get(entryId(entry));
      const outcome: Outcome = observer
        ? { kind: "keep", reason: `the other tool deploys it for Release ${observer}` }
        : content
        ? { kind: deferred.get(content)!.kind, reason: `${formatObjectRef(content)} would be deleted with it` }
        : await removeEntry(ctx, entry, guard, options);
      if (outcome.kind === "keep" || outcome.kind === "hold") deleting.delete(entryId(entry));
      // Later groups proceed: they may contain the workload whose Pods this object waits for.
      if (outcome.kind === "wait" || (outcome.kind === "hold" && cause === "prune")) deferred.set(entry, outcome);
      outcomes.set(entry, outcome);
    }, { limit: CONCURRENT_REMOVALS });
    yield outcomes;
    // A guard caches what it has read.
    if (remove) guard = new DeletionGuard(scope);
    if (remove && outcomes.values().some(({ kind }) => kind === "deleting" || kind === "failed")) break;
  }
  if (!deferred.values().some(({ kind }) => kind === "hold")) return;
  // If the guard holds the workload that an object waits for, those Pods never terminate.
  for (const [entry] of deferred.entries().filter(([, { kind }]) => kind === "wait")) {
    const outcome = await removeEntry(ctx, entry, guard, { ...options, remove: undefined });
    if (outcome.kind === "hold" || outcome.kind === "keep") yield new Map([[entry, { ...outcome, kind: "hold" }]]);
  }
}

/** Returns what a removal would do with each entry. Changes nothing. */
export async function previewRemoval(
  ctx: RemoveContext,
  entries: readonly ManagedEntry[],
  options: Omit<RemoveOptions, "remove" | "limit">,
): Promise<Map<ManagedEntry, Outcome>> {
  const groups = await Array.fromAsync(walkRemovals(ctx, entries, options));
  return new Map(groups.flatMap((outcomes) => [...outcomes]));
}

/** If `entry` is a Namespace or a CRD, returns one of `others` that is in that namespace or API group. */
export function findContent(
  { group, kind, name }: ManagedEntry,
  others: Iterable<ManagedEntry>,
): ManagedEntry | undefined {
  if (group === "" && kind === "Namespace") return [...others].find((other) => other.namespace === name);
  if (group !== "apiextensions.k8s.io" || kind !== "CustomResourceDefinition") return undefined;
  return [...others].find((other) => other.group === name.slice(name.indexOf(".") + 1));
}

async function removeEntry(
  { target, release, signal, client, peers }: RemoveContext,
  entry: ManagedEntry,
  guard: DeletionGuard,
  { manifests, cause, remove, isRollback = false }: RemoveOptions,
): Promise<Outcome> {
  const redact = async (text: string): Promise<string> => (await loadRedactor(client, release, entry.renderRef))(text);
  async function attempt(): Promise<RemoveOutcome> {
    const location = await locateEntry(entry, target);
    const manifest = manifests.find(entry);
    const uses = await findClaimUses({ release, client }, entry, manifest);
    const options = { guard, manifest, ...uses, dryRun: !remove, signal };
    if (!location) return { kind: "gone" };
    const ctx = { target, signal, release, client };
    return (cause === "prune" ? await checkRollbackHold(ctx, entry, location, isRollback) : undefined) ??
      await checkGeneratedUse({ release, peers, client }, entry) ??
      await (remove ?? removeObject)(target, location.resource, location.key, release, options);
  }
  try {
    const outcome = await attempt();
    if (outcome.kind === "deleting") return { ...outcome, holders: await Promise.all(outcome.holders.map(redact)) };
    if (outcome.kind !== "forbidden") return outcome;
    if (await isKnownApplied(entry, release, client)) throw outcome.error;
    return {
      kind: "keep",
      reason: `Convoy has no record of applying it successfully, and ${await redact(outcome.error.message)}`,
    };
  } catch (error) {
    if (error instanceof DiscoveryError) return { kind: "failed", reason: `cannot be read: ${error.message}` };
    if (!(error instanceof StatusError)) throw error;
    const { user } = !target.grant && impersonation(release).impersonate || {};
    // Suggest a fix only if the impersonated user was denied. Reads use the Cluster's own user instead.
    const isUser = user && error.code === 403 &&
      (error.message.includes(user) || !isKubeMessage(error.message, "NamesUser"));
    const fix = isUser ? `; ${user} needs that permission, or change spec.serviceAccountName` : "";
    return { kind: "failed", reason: `cannot be deleted: ${await redact(error.message)}${fix}` };
  }
}

async function findClaimUses(
  { release, client }: Uses<"release" | "client">,
  { group, kind, namespace, name, renderRef }: ManagedEntry,
  manifest: Unstructured | undefined,
): Promise<Pick<DeleteOptions, "uses" | "sharesDeleteData">> {
  // An entry has no `renderRef` if Convoy found the object on the cluster by its owner label. No rendered manifests are
  // known for such a Secret, so its uses cannot be looked up.
  const render = group === "" && kind === "Secret" && renderRef &&
    await tryGetRender(client, release.metadata, renderRef);
  if (!render) return {};
  const secrets = listGeneratedSecrets(release, renderRef, render);
  if (!secrets.some((secret) => secret.namespace === namespace && secret.name === name)) return {};
  const isOnOtherKind = render.objects.some((object) => object.kind !== kind && allowsDataLoss(object));
  return {
    uses: await findSecretUses({ release, client }, { namespace, name }, renderRef),
    sharesDeleteData: isOnOtherKind && allowsDataLoss(manifest),
  };
}

function groupForDeletion(entries: readonly ManagedEntry[]): ManagedEntry[][] {
  const firstWave = new Map<string, number>();
  for (const { namespace = "", wave = 0 } of entries) {
    firstWave.set(namespace, Math.min(wave, firstWave.get(namespace) ?? Infinity));
  }
  // A Namespace is applied with the first object in it, even if its own wave is later. It is therefore deleted with
  // that earlier wave, after its contents.
  const getWave = ({ group, kind, name, wave = 0 }: ManagedEntry) =>
    group === "" && kind === "Namespace" ? Math.min(wave, firstWave.get(name) ?? Infinity) : wave;
  const rank = (entry: ManagedEntry) => getWave(entry) * 1000 + applyRank(entry.group, entry.kind);
  return groupByRank(entries.toSorted((a, b) => rank(a) - rank(b)).reverse(), rank);
}

/**
 * Denies the deletion while a Release with `useName` may need the object. The check of running pods is not enough, because
 * it misses CronJobs, workloads without replicas, custom resources and the target of an automatic rollback.
 */
async function checkGeneratedUse(
  { release, peers, client }: Uses<"release" | "peers" | "client">,
  { group, kind, namespace, name }: ManagedEntry,
): Promise<Denial | undefined> {
  if (group !== "" || (kind !== "ConfigMap" && kind !== "Secret")) return undefined;
  for (const reader of peers.listAll(release)) {
    const isReader = listGeneratedReferences(reader).some((from) =>
      from.useName && from.generatedBy === release.metadata.name && from.kind === kind &&
      from.clusterNamespace === namespace && from.name === removeHashSuffix(name)
    );
    if (!isReader || isDeletedOrRetired(reader)) continue;
    const title = `Release ${reader.metadata.name}`;
    if (reader.status?.observedSince) return { kind: "hold", reason: `the objects that ${title} observes may use it` };
    for (const renderRef of listDeployedRenders(reader)) {
      const objects = await loadStoredObjects(renderRef, reader, client);
      if (objects?.some((object) => mentions(object, name))) return { kind: "hold", reason: `${title} uses it` };
    }
  }
  return undefined;
}

/** Lists the Renders since the last successful rollout, because parts of each may still be deployed. */
function listDeployedRenders({ status }: Release): Set<string> {
  const history = status?.history ?? [];
  const rollouts = history.slice(Math.max(0, history.findLastIndex(({ result }) => result === "Succeeded")));
  return new Set([status, activeRender(status), ...rollouts].flatMap((row) => row?.renderRef ?? []));
}

function mentions(object: Unstructured, name: string): boolean {
  const decoded = object.kind === "Secret" ? [...readObjectData(object, true).entries.values()] : [];
  return stringifyJson(object).includes(name) || decoded.some((bytes) => Buffer.from(bytes).includes(name));
}

/**
 * Builds the scope of a prune or an uninstall.
 *
 * @param deleting entry IDs that are to be deleted; the caller removes those that turn out to be protected
 * @param desired the Release's objects that stay
 */
export function deletionScope(
  { release, target, signal, peers }: Uses<"release" | "target" | "signal" | "peers">,
  cause: DeletionCause,
  deleting: ReadonlySet<string>,
  desired: readonly EntryKey[],
): DeletionScope {
  let retained: RetainedObject[] | undefined;
  let uninstalling: Set<string> | undefined;
  return {
    target,
    release,
    cause,
    signal,
    ...impersonation(release),
    retained: () =>
      retained ??= [
        ...desired.map((key) => ({ key: entryKey(key) })),
        ...[...peers.list(release), ...peers.listObservers(release)].flatMap((peer) =>
          peer.entries().map((entry) => ({ key: entryKey(entry), release: keyOf(peer.release) }))
        ),
      ],
    isAlsoDeleted(object) {
      const owner = checkOwnership(object, release);
      if (owner === "none" || findKeepMarker(object, owner === "other" ? "uninstall" : cause)) return false;
      if (owner !== "other") {
        return wasCreatedAsHook(object) ||
          deleting.has(entryId({ ...getGroupVersionKind(object), ...object.metadata }));
      }
      uninstalling ??= new Set(
        peers.list(release, true).map((peer) => peer.release)
          .filter((other) => isDeletedOrRetired(other) && !(other.metadata.deletionTimestamp && isOrphaned(other))).map(
            keyOf,
          ),
      );
      return uninstalling.has(formatOwner(object)) && wasApplied(object);
    },
  };
}
