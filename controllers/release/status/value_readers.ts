/**
 * Delays the success of a rollout until the Releases and ReleaseSets that read values from its ConfigMaps and Secrets
 * have noticed the change. Until then their status describes the old values, and a wait or a commit status would take it
 * for the result of the new ones. The rollout does not wait for their result, because they may depend on it.
 * @module
 */
import { clusterKey, type Release, RELEASE_SET, RELEASES, type ReleaseSet } from "../../../shared/api/mod.ts";
import { impersonation } from "../../../shared/cluster/apply/mod.ts";
import { DATA_RESOURCES, readReferenceVersion } from "../../../shared/render/inputs/mod.ts";
import { formatReference, listReferences, type Reference, UNREAD } from "../../../shared/api/state/mod.ts";
import type { Target } from "../../../shared/cluster/target/mod.ts";
import { setLabel } from "../../../shared/hub/mod.ts";
import { ignoreForbidden, ignoreNotFound, type Informer, keyOf } from "../../../shared/kube/client/mod.ts";
import {
  Blocked,
  catchTargetErrors,
  conditionStatus,
  earliestRequeue,
  isRolloutSucceeded,
} from "../../../shared/release/common/mod.ts";
import { type EntryKey, managedEntries } from "../../../shared/status/inventory/mod.ts";
import type { Uses } from "../context.ts";
import type { Outcome } from "./outcome.ts";

const BY_REFERENCE = "release-by-reference";
const POLL_MS = 1_000;
/** Limits the length of a label selector. */
const MAX_EXCLUDED_SETS = 100;

type Reader = Release | ReleaseSet;
export type ReaderContext = Uses<
  "release" | "status" | "inventory" | "releases" | "sets" | "shard" | "client" | "signal" | "valueReads"
>;

/** Indexes the readers by each object that they have read, and by its supplier, which may have pruned it. */
export function indexValueReaders<T extends Reader>(informer: Informer<T>): void {
  informer.addIndex(
    BY_REFERENCE,
    (
      reader,
    ) => [...new Set(listReferences(reader.status).flatMap((one) => [locate(reader, one), one.supplier ?? []].flat()))],
  );
}

/** Whether any Release reads values from this ConfigMap or Secret on the cluster of `release`. */
export function hasValueReaders({ release, releases }: Uses<"release" | "releases">, key: EntryKey): boolean {
  const location = formatLocation(clusterKey(release), key.kind, key.namespace, key.name);
  return [...releases.byIndex(BY_REFERENCE, location)].length > 0;
}

/** Returns the outcome, or one that is still progressing if it is about to report a complete apply or a success too early. */
export async function awaitValueReaders(ctx: ReaderContext, target: Target, outcome: Outcome): Promise<Outcome> {
  const { rollout, action: _, ...rest } = outcome;
  if (!rollout?.completed || rollout.verdict.status === "False") return outcome;
  const hasSucceeded = isRolloutSucceeded(outcome.started ?? ctx.status);
  // A success is final, so only `Applied` can wait for the readers of an object whose deletion was held.
  const mayHavePruned = hasSucceeded && ctx.status.unpruned !== rollout.unpruned;
  const wasApplied = conditionStatus(ctx.status, "Applied") === "True" &&
    ctx.status.renderRef === rollout.completed.renderRef;
  const becomesApplied = rollout.applied.reason === "Applied" && (!wasApplied || mayHavePruned);
  // Pruning comes later than the apply, so the success needs a check of its own.
  if (!becomesApplied && (hasSucceeded || rollout.verdict.status !== "True")) return outcome;
  const message = await catchTargetErrors(ctx.release, () => describeOutdatedReader(ctx, target));
  if (message instanceof Blocked) return { ...rest, blocked: message };
  if (!message) return outcome;
  const progressing = { reason: "Progressing", message } as const;
  return {
    ...outcome,
    rollout: {
      ...rollout,
      applied: becomesApplied ? progressing : rollout.applied,
      verdict: hasSucceeded ? rollout.verdict : { status: "Unknown", ...progressing },
      requeueAfter: earliestRequeue(rollout.requeueAfter, POLL_MS),
    },
  };
}

/** Delays the end of an uninstall in the same way. */
export async function awaitReadersOfRemoval(ctx: ReaderContext & Uses<"target">): Promise<Blocked | undefined> {
  const message = await describeOutdatedReader(ctx, ctx.target);
  return message ? new Blocked("Deleting", message, POLL_MS) : undefined;
}

async function describeOutdatedReader(ctx: ReaderContext, target: Target): Promise<string | undefined> {
  const { release } = ctx;
  const entries = managedEntries(ctx.inventory()).filter(({ group, kind }) =>
    !group && Object.hasOwn(DATA_RESOURCES, kind)
  );
  // Any Cluster can be the one that hosts the hub.
  const own = new Set(
    entries.flatMap(({ kind, namespace, name }) =>
      ["", clusterKey(release)].map((cluster) => formatLocation(cluster, kind, namespace, name))
    ),
  ).add(keyOf(release));
  const versions = new Map<string, Promise<string | undefined>>();
  for (const reader of await listReaders(ctx, own, entries.map(({ namespace }) => namespace))) {
    const { namespace = "", uid, deletionTimestamp } = reader.metadata;
    if (uid === release.metadata.uid || deletionTimestamp) continue;
    for (const reference of listReferences(reader.status)) {
      const { kind, name, clusterNamespace, supplier = "" } = reference;
      // The reader is the Release or ReleaseSet that takes values from this ConfigMap or Secret. A Release's status can
      // still say `UNREAD` although its running reconcile has read the object. Use the version that it has read,
      // because it may be about to report a success with the old data.
      const read = reader.kind === "Release" ? ctx.valueReads.get(keyOf(reader)) : undefined;
      const { version } = reference.version === UNREAD && read?.get(formatReference(reference)) || reference;
      const location = locate(reader, reference);
      if (version === UNREAD || !(own.has(location) || own.has(supplier))) continue;
      if (clusterNamespace && clusterKey(reader as Release) !== clusterKey(release)) continue;
      const key = { namespace: clusterNamespace ?? namespace, name };
      const live = await versions.getOrInsertComputed(
        location,
        () => readLiveVersion(ctx, target, reference, key.namespace),
      );
      if (live === undefined || live === version) continue;
      const title = namespace === release.metadata.namespace
        ? `${reader.kind} ${reader.metadata.name}`
        : `a ${reader.kind} of another namespace`;
      return `Waiting for ${title} to read the change of ${kind} ${keyOf({ metadata: key })}`;
    }
  }
  return undefined;
}

/** Returns undefined if the Release may not read the object, and so cannot have changed it. */
function readLiveVersion(
  { release, client, signal }: ReaderContext,
  target: Target,
  { kind, name, clusterNamespace }: Reference,
  namespace: string,
): Promise<string | undefined> {
  const request = clusterNamespace
    ? target.client.get(DATA_RESOURCES[kind], { namespace, name }, { ...impersonation(release), signal })
    : client.get(DATA_RESOURCES[kind], { namespace, name }, { signal });
  return ignoreForbidden(ignoreNotFound(request).then((object) => readReferenceVersion(object).version));
}

/** A shard caches the readers on its own Clusters, but those of objects in the hub can be in any shard. */
async function listReaders(
  { release, releases, sets, shard, client, signal }: ReaderContext,
  keys: ReadonlySet<string>,
  namespaces: readonly string[],
): Promise<Set<Reader>> {
  const readers = new Set(
    [...keys].flatMap((key) => [...releases.byIndex(BY_REFERENCE, key), ...sets.byIndex(BY_REFERENCE, key)]),
  );
  if (!shard || !release.spec.hub) return readers;
  for (const namespace of new Set([release.metadata.namespace!, ...namespaces])) {
    const { items } = await client.list<Release>(RELEASES, {
      namespace,
      signal,
      labelSelector: selectUnpinned(sets, namespace),
    });
    for (const reader of items) readers.add(reader);
  }
  return readers;
}

/** Excludes the Releases of the sets that read the hub's objects in their place. */
function selectUnpinned(sets: Informer<ReleaseSet>, namespace: string): string {
  const labels = [...sets.list()].filter(({ metadata, spec }) =>
    metadata.namespace === namespace && spec.strategy.commits !== "Follow"
  )
    .slice(0, MAX_EXCLUDED_SETS).map(({ metadata }) => setLabel(metadata.name));
  return labels.length > 0 ? `${RELEASE_SET} notin (${labels.join()})` : "";
}

function locate(reader: Reader, { kind, name, clusterNamespace }: Reference): string {
  const cluster = clusterNamespace ? clusterKey(reader as Release) : "";
  return formatLocation(cluster, kind, clusterNamespace ?? reader.metadata.namespace!, name);
}

/** @param cluster empty for the hub */
function formatLocation(cluster: string, kind: string, namespace: string, name: string): string {
  return `${cluster} ${kind} ${namespace}/${name}`;
}
