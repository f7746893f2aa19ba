/**
 * Compares the sum of a change with the ResourceQuotas of its namespaces. A dry run shows only whether one more object
 * fits next to all current ones.
 * @module
 */
import { LRUCache } from "lru-cache";
import { goesToHub } from "../../../shared/api/mod.ts";
import { getField } from "../../../shared/base/json_fields/mod.ts";
import { mapLimit } from "../../../shared/base/runtime/mod.ts";
import { ClusterReader, isReadyPod, PODS, unlessForbidden } from "../../../shared/cluster/deletion/mod.ts";
import type { Resource, Unstructured } from "../../../shared/kube/client/mod.ts";
import {
  countsKind,
  formatAmount,
  isInScope,
  parseAmount,
  parseExceededQuota,
  QUOTAS,
  sumAmounts,
  totalUsage,
} from "../../../shared/release/changes/quota_usage.ts";
import { createManifestFinder } from "../../../shared/hub/mod.ts";
import { isHook } from "../../../shared/render/pipeline/mod.ts";
import { entryId, type EntryKey } from "../../../shared/status/inventory/mod.ts";
import { countPods, isWorkload, needsSurge } from "./pods.ts";
import { type Demand, listDemands, type ObjectChange } from "./quota_demand.ts";
import type { CheckedPreview, ReportContext } from "./report_previews.ts";

/** A change of the Release's own, with the dry run of its Pod if it starts any. */
interface OwnChange extends ObjectChange {
  podPreview: CheckedPreview | undefined;
}

/** One entry of a quota's `spec.hard`, as the change leaves it. */
interface Limit {
  quota: Unstructured;
  name: string;
  hard: bigint;
}

const UNREADABLE =
  "the Cluster's user may not read the ResourceQuotas of its namespace, or the objects that they count";
/** By the signal of the plan, and then by Cluster. A plan works on few clusters at a time. */
const readers = new WeakMap<AbortSignal, LRUCache<string, ClusterReader>>();

/**
 * Rejects the objects that do not fit, and withdraws the refusals of Pods that do.
 * @param withheld the objects whose previews must not be used
 */
export async function checkQuotas(
  ctx: ReportContext,
  previews: readonly CheckedPreview[],
  withheld: readonly EntryKey[],
): Promise<CheckedPreview[]> {
  const findManifest = createManifestFinder(ctx.shown, ctx.release, { hooks: true });
  const pods = new Map(previews.filter(({ templatePath }) => templatePath).map((pod) => [entryId(pod.key), pod]));
  const own = previews.filter(isCounted).map(({ key, live, desired, effect }): OwnChange => {
    const podPreview = pods.get(entryId(key));
    const next = effect === "Delete" ? undefined : desired ?? findManifest(key);
    return { key, live, desired: next, pod: podPreview?.desired, podPreview };
  });
  own.push(...withheld.map((key) => ({ key, desired: findManifest(key), podPreview: undefined })));
  const namespaced = own.filter(({ key }) => key.namespace && !goesToHub(ctx.release, key.group));
  const results = new Map<string, CheckedPreview>();
  for (const [namespace, changes] of Map.groupBy(namespaced, ({ key }) => key.namespace)) {
    const byId = new Map([...ctx.peers.listChangesIn(namespace), ...changes].map((one) => [entryId(one.key), one]));
    const all = [...byId.values()];
    const found = await unlessForbidden(checkNamespace(ctx, namespace, changes, all));
    for (const result of found ?? changes.flatMap((change) => explainUnreadable(change, all))) {
      results.set(entryId(result.key), result);
    }
  }
  return [...previews.filter((one) => !readRefusal(one) || !results.has(entryId(one.key))), ...results.values()];
}

function isCounted(preview: CheckedPreview): boolean {
  const { templatePath, effect, desired, cause } = preview;
  if (templatePath || effect === "Keep" || effect === "HandOver") return false;
  return cause ? readRefusal(preview) !== undefined : desired !== undefined || effect === "Delete";
}

function readRefusal(preview: CheckedPreview | undefined): ReturnType<typeof parseExceededQuota> {
  return parseExceededQuota(preview?.error ?? "");
}

async function checkNamespace(
  ctx: ReportContext,
  namespace: string,
  own: readonly OwnChange[],
  all: readonly ObjectChange[],
): Promise<CheckedPreview[]> {
  const reader = getReader(ctx);
  const limits = (await reader.list(QUOTAS, namespace)).flatMap((quota) => listLimits(quota, all));
  const isLimited = (resource: Resource): boolean => limits.some(({ name }) => countsKind(name, resource));
  if (limits.length === 0) return [];
  const demands = (await mapLimit(all, (change) => listDemands(ctx, reader, change, isLimited))).flat();
  const ownById = new Map(own.map((change) => [entryId(change.key), change]));
  const results = new Map<OwnChange, CheckedPreview>();
  for (const change of own) {
    // A quota is checked last, so the Pod has passed all other rules.
    const refusal = readRefusal(change.podPreview);
    if (!refusal) continue;
    const note = `quota ${refusal.name} has no room for a new Pod until an old one has ended`;
    const isReplacement = change.live && change.key.group !== "batch" && !affectsOthers(change, all);
    const doubt = "the quota has room once the rest of the change is applied and old Pods have ended";
    results.set(change, isReplacement ? { key: change.key, note } : { ...change.podPreview!, doubt });
  }
  for (const limit of limits) {
    const shares = demands.filter(({ resource }) => countsKind(limit.name, resource)).map((demand) => {
      const change = ownById.get(entryId(demand.change.key));
      return { change, ...weigh(limit, demand, change?.podPreview) };
    });
    const used = parseAmount(getField(limit.quota.status, "used", limit.name));
    const total = used + sumAmounts(shares.map(({ growth }) => growth));
    for (const { change, headroom } of shares) {
      if (!change || headroom === undefined || total + headroom <= limit.hard) continue;
      results.set(change, await reject(ctx, change, limit, total, headroom));
    }
  }
  return [...results.values()];
}

function getReader({ target, signal }: ReportContext): ClusterReader {
  const byCluster = readers.getOrInsertComputed(signal, () => new LRUCache({ max: 32 }));
  if (!byCluster.has(target.key)) byCluster.set(target.key, new ClusterReader(target, signal));
  return byCluster.get(target.key)!;
}

function listLimits(quota: Unstructured, changes: readonly ObjectChange[]): Limit[] {
  const edit = changes.find(({ key }) => key.kind === quota.kind && key.name === quota.metadata.name);
  return Object.entries(getField(edit ? edit.desired : quota, "spec", "hard") ?? {})
    .map(([name, amount]) => ({ quota, name, hard: parseAmount(amount) }));
}

/**
 * `growth` remains after the rollout, and `headroom` is needed on top of it for a while. It is unset if the quota has
 * no request to refuse.
 */
function weigh(
  { quota, name }: Limit,
  { change, resource, current, next, count }: Demand,
  podPreview: CheckedPreview | undefined,
): { growth: bigint; headroom?: bigint } {
  const measure = (objects: readonly Unstructured[]): bigint =>
    totalUsage(objects.filter((one) => isInScope(quota, one)), name);
  const isPod = resource === PODS;
  const refusal = readRefusal(isPod ? podPreview : undefined);
  const refused = refusal?.name === quota.metadata.name ? refusal.requested[name] : undefined;
  const each = refused ? parseAmount(refused) : measure(next ? [next] : []);
  const growth = each * BigInt(count) - measure(current);
  if (!isPod) {
    // A hook may be deleted before the next one is created.
    if (next && isHook(next)) return { growth: 0n };
    return growth > 0n ? { growth, headroom: 0n } : { growth };
  }
  if (!podPreview || each === 0n) return { growth };
  if (count === 0) return refused ? { growth, headroom: each } : { growth };
  if (!needsSurge(change)) return { growth, headroom: 0n };
  // The first new Pod runs next to all old ones, and the last old one next to all new ones.
  const old = current.filter(isReadyPod).slice(0, count);
  const first = measure(old) - each * BigInt(count - 1);
  const last = measure(old.slice(0, 1));
  return { growth, headroom: first > last ? first : last };
}

async function reject(
  ctx: ReportContext,
  { key, desired }: ObjectChange,
  { quota, name, hard }: Limit,
  total: bigint,
  headroom: bigint,
): Promise<CheckedPreview> {
  const [needed, when] = total > hard ? [total, "after the change"] : [total + headroom, "during the rollout"];
  const need = ctx.hasHiddenValues ? `more ${name}` : `${formatAmount(needed, name)} of ${name}`;
  const error = `exceeded quota ${quota.metadata.name}: namespace ${key.namespace} needs ${need} ${when}, but is ` +
    `limited to ${formatAmount(hard, name)}; request less, or raise the quota`;
  const isGuess = getField(desired, "spec", "replicas") !== undefined && await ctx.isApproximate(key, "spec.replicas");
  return { key, cause: "Quota", error, doubt: isGuess ? "its replica count is a placeholder" : undefined };
}

/** Whether another part of the change may make room for the workload's Pods. */
function affectsOthers(change: ObjectChange, all: readonly ObjectChange[]): boolean {
  return all.some((other) => other !== change && (isWorkload(other.key) || other.key.kind === QUOTAS.kind));
}

/** Only the dry run remains, which covers one more object. */
function explainUnreadable(change: OwnChange, all: readonly ObjectChange[]): CheckedPreview[] {
  const { key, live, desired, podPreview } = change;
  if (readRefusal(podPreview)) {
    const mayFit = affectsOthers(change, all) || (live && !needsSurge(change));
    return mayFit ? [{ ...podPreview!, doubt: `old Pods may make room, and ${UNREADABLE}` }] : [];
  }
  const added = podPreview ? countPods(desired!) - (live ? countPods(live) : 0) : 0;
  return added > 1 ? [{ key, note: `its replicas were not compared with quotas, because ${UNREADABLE}` }] : [];
}
