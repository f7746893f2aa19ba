/**
 * Compares the sum of a change with the ResourceQuotas of its namespaces. A dry run shows only whether one more object
 * fits next to all current ones. A change that may need room is either compared, or reported as not checked.
 * @module
 */
import { LRUCache } from "lru-cache";
import { goesToHub } from "../../../../shared/api/mod.ts";
import { getField } from "../../../../shared/base/json_fields/mod.ts";
import { mapLimit } from "../../../../shared/base/runtime/mod.ts";
import { ClusterReader, isReadyPod, PODS, unlessForbidden } from "../../../../shared/cluster/deletion/mod.ts";
import type { Resource, Unstructured } from "../../../../shared/kube/client/mod.ts";
import {
  countsKind,
  formatAmount,
  isInScope,
  parseAmount,
  parseExceededQuota,
  sumAmounts,
  totalUsage,
} from "../../../../shared/release/changes/quota_usage.ts";
import { createManifestFinder } from "../../../../shared/hub/mod.ts";
import { isHook } from "../../../../shared/render/pipeline/mod.ts";
import { entryId, type EntryKey } from "../../../../shared/status/inventory/mod.ts";
import { countPods, hasPodTemplate, needsSurge } from "./pods.ts";
import { type Limit, listLimits } from "./quota_limits.ts";
import {
  addScaleTargets,
  type Demand,
  editsScaling,
  getScaleRange,
  isQuota,
  listDemands,
  mayNeedRoom,
  type ObjectChange,
} from "./quota_demand.ts";
import type { CheckedPreview, ReportContext } from "./report_previews.ts";

/** A change of the Release's own, with the dry run of its Pod if it starts any. */
interface OwnChange extends ObjectChange {
  podPreview: CheckedPreview | undefined;
  /** Whether the report already rejects the object, or lists it as not checked. */
  isReported: boolean;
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
  const own = previews.filter(isCounted).map(({ key, live, desired, effect, cause, limitation }): OwnChange => {
    const podPreview = pods.get(entryId(key));
    const next = effect === "Delete" ? undefined : desired ?? findManifest(key);
    return { key, live, desired: next, pod: podPreview?.desired, podPreview, isReported: Boolean(cause ?? limitation) };
  });
  own.push(...withheld.map((key) => ({ key, desired: findManifest(key), podPreview: undefined, isReported: true })));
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
  const isReplaced = (preview: CheckedPreview): boolean => {
    const result = results.get(entryId(preview.key));
    if (!result || !readRefusal(preview)) return false;
    return preview.templatePath !== undefined || result.cause !== undefined;
  };
  return [...previews.filter((one) => !isReplaced(one)), ...results.values()];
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
  const limits = await listLimits(reader, namespace, all);
  const isLimited = (resource: Resource): boolean => limits.some(({ name }) => countsKind(name, resource));
  if (limits.length === 0) return [];
  const changes = await addScaleTargets(ctx, reader, all);
  const demands = (await mapLimit(changes, (change) => listDemands(ctx, reader, change, isLimited))).flat();
  const ownById = new Map(own.map((change) => [entryId(change.key), change]));
  const results = new Map<EntryKey, CheckedPreview>();
  for (const change of own) {
    // A quota is checked last, so the Pod has passed all other rules.
    const refusal = readRefusal(change.podPreview);
    if (!refusal) continue;
    const note = `quota ${refusal.name} has no room for a new Pod until an old one has ended`;
    const isReplacement = change.live && change.key.group !== "batch" && !affectsOthers(change, all);
    const doubt = "the quota has room once the rest of the change is applied and old Pods have ended";
    results.set(change.key, isReplacement ? { key: change.key, note } : { ...change.podPreview!, doubt });
  }
  for (const change of isLimited(PODS) ? own.filter((one) => one.desired && editsScaling(one)) : []) {
    if (demands.some((demand) => demand.resource === PODS && demand.change.scaler === change)) continue;
    results.set(change.key, explainUncounted(change, "the Pods of the workload that it scales are unknown"));
  }
  for (const limit of limits) {
    for (const result of await checkLimit(ctx, limit, demands, ownById)) {
      if (result.cause || !results.has(result.key)) results.set(result.key, result);
    }
  }
  return [...results.values()];
}

/** Rejects the Release's objects that lack room. Its quota or autoscaler gets a note if only later requests are refused. */
async function checkLimit(
  ctx: ReportContext,
  limit: Limit,
  demands: readonly Demand[],
  ownById: ReadonlyMap<string, OwnChange>,
): Promise<CheckedPreview[]> {
  const findOwn = (change: ObjectChange | undefined): OwnChange | undefined =>
    change && ownById.get(entryId(change.key));
  const shares = demands.filter(({ resource }) => countsKind(limit.name, resource))
    .map((demand) => ({ demand, ...weigh(limit, demand, findOwn(demand.change)?.podPreview) }));
  const total = limit.used + sumAmounts(shares.map(({ growth }) => growth));
  const results: CheckedPreview[] = [];
  for (const { demand, growth, headroom } of shares) {
    const change = findOwn(demand.change);
    if (change && headroom !== undefined && total + headroom > limit.hard) {
      results.push(await reject(ctx, change, limit, total, headroom));
    }
    const scaler = findOwn(demand.change.scaler);
    if (!scaler) continue;
    const { live } = demand.change;
    const isScaledUp = live && growth > 0n && (demand.resource !== PODS || demand.count > countPods(live));
    if (isScaledUp && total > limit.hard) results.push(await reject(ctx, scaler, limit, total, 0n));
    const count = scaler.desired && getScaleRange(scaler.desired).max;
    if (demand.resource !== PODS || !count || !Number.isInteger(count)) continue;
    const peak = total - growth + weigh(limit, { ...demand, count }, change?.podPreview).growth;
    if (peak <= total || peak <= limit.hard) continue;
    const excess = formatExcess(ctx, scaler.key, limit, peak, "at the autoscaler's maximum");
    results.push({
      key: scaler.key,
      note: `quota ${limit.quota.metadata.name} may stop it from scaling up: ${excess}`,
    });
  }
  const key = findOwn(limit.edit)?.key;
  if (key && total > limit.hard) {
    const excess = formatExcess(ctx, key, limit, total, "after the change");
    results.push({ key, limitation: `${excess}; existing objects stay, but new ones and replacements may be refused` });
  }
  return results;
}

function getReader({ target, signal }: ReportContext): ClusterReader {
  const byCluster = readers.getOrInsertComputed(signal, () => new LRUCache({ max: 32 }));
  if (!byCluster.has(target.key)) byCluster.set(target.key, new ClusterReader(target, signal));
  return byCluster.get(target.key)!;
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
  limit: Limit,
  total: bigint,
  headroom: bigint,
): Promise<CheckedPreview> {
  const { quota, hard, edit } = limit;
  const [needed, occasion] = total > hard ? [total, "after the change"] : [total + headroom, "during the rollout"];
  const excess = formatExcess(ctx, key, limit, needed, occasion);
  const error = `exceeded quota ${quota.metadata.name}: ${excess}; request less, or raise the quota`;
  const result: CheckedPreview = { key, cause: "Quota", error };
  if (edit && await ctx.isApproximate(edit.key, "spec")) return { ...result, doubt: "the quota has a placeholder" };
  const field = ["replicas", "minReplicas", "minReplicaCount"].find((name) =>
    getField(desired?.spec, name) !== undefined
  );
  const isGuess = field && await ctx.isApproximate(key, `spec.${field}`);
  return isGuess ? { ...result, doubt: "its replica count is a placeholder" } : result;
}

function formatExcess(
  ctx: ReportContext,
  key: EntryKey,
  { name, hard }: Limit,
  needed: bigint,
  occasion: string,
): string {
  // The limit can also come from a hidden value.
  if (ctx.hasHiddenValues) return `namespace ${key.namespace} needs more ${name} ${occasion} than the quota allows`;
  const need = `${formatAmount(needed, name)} of ${name}`;
  return `namespace ${key.namespace} needs ${need} ${occasion}, but is limited to ${formatAmount(hard, name)}`;
}

/** Whether another part of the change may make room for the workload's Pods. */
function affectsOthers(change: ObjectChange, all: readonly ObjectChange[]): boolean {
  return all.some((other) => other !== change && (hasPodTemplate(other.key) || isQuota(other.key)));
}

/** Only the dry run remains, which covers one more object. */
function explainUnreadable(change: OwnChange, all: readonly ObjectChange[]): CheckedPreview[] {
  const { live, podPreview, isReported } = change;
  if (readRefusal(podPreview)) {
    const mayFit = affectsOthers(change, all) || (live && !needsSurge(change));
    return mayFit ? [{ ...podPreview!, doubt: `old Pods may make room, and ${UNREADABLE}` }] : [];
  }
  return !isReported && mayNeedRoom(change) ? [explainUncounted(change, UNREADABLE)] : [];
}

function explainUncounted({ key }: ObjectChange, reason: string): CheckedPreview {
  return { key, limitation: `it was not compared with quotas, because ${reason}` };
}
