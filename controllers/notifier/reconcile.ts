/**
 * Reconciles a Notification. A message is stored in the status before it is sent, in the same write as the Release states
 * that it reports, so a crash can repeat it but cannot lose it. Requests run outside the workers.
 * @module
 */
import {
  durationMs,
  type Notification,
  NOTIFICATIONS,
  type NotificationStatus,
  type Release,
} from "../../shared/api/mod.ts";
import { isCurrent } from "../../shared/api/state/mod.ts";
import type { HostAllowlist } from "../../shared/base/net/mod.ts";
import { rfc3339 } from "../../shared/base/runtime/mod.ts";
import { type Informer, isOlder, keyOf } from "../../shared/kube/client/mod.ts";
import { type Action, findCondition } from "../../shared/kube/controller/mod.ts";
import type { RoleContext } from "../../shared/role/mod.ts";
import { sha256 } from "../../shared/hub/mod.ts";
import { updateStatus } from "../common/mod.ts";
import { formatCount } from "../../shared/base/format/mod.ts";
import { CommitTracker, type CommitUpdate } from "./commit_state.ts";
import { getFollowedRepository } from "./commit_target.ts";
import { createDeliveryContext, deliver, type Delivery, type DeliveryContext } from "./deliver.ts";
import { NotificationFailure } from "./failure.ts";
import { findFollowedBranch } from "./followed_branch.ts";
import { IncompleteSetFinder } from "./incomplete_sets.ts";
import { MissingSetTracker } from "./missing_sets.ts";
import { MAX_RETRY_MS, type Outcome, recordOutcome, reportPostProblem, setReady } from "./outcome.ts";
import { rankPost } from "./pacing.ts";
import { planPosts, type PostUpdate, type PullRequestInputs } from "./pull_request_state.ts";
import { splitMessage } from "./requests.ts";
import { isSelected } from "./selection.ts";
import { addDetails, findStepTransitions } from "./step_transitions.ts";
import { findTransitions, groupTransitions, MAX_RELEASES } from "./transitions.ts";

/** Continuous transitions postpone a message for at most this multiple of `spec.groupWait`. */
const MAX_GROUP_WAITS = 10;
/** The Releases that a message names for each event, and that get a request of their own. */
const MAX_LISTED = 10;
const MAX_REQUESTS = 50;
const CACHE_POLL_MS = 1_000;
/** The shortest time between a commit status and a refresh of its description. */
const REFRESH_MS = 60_000;

export interface NotifierInputs extends PullRequestInputs {
  notifications: Informer<Notification>;
  hosts: HostAllowlist;
  /** Whether a watch is interrupted, so that a cached success may be outdated. */
  isCacheLost(): boolean;
  enqueue(key: string): void;
}

/** What is known about a Notification. Losing it can postpone or repeat a message. */
interface CacheEntry {
  uid: string;
  sets: IncompleteSetFinder;
  missingSets: MissingSetTracker;
  /** When the commit status may be refreshed, on the monotonic clock. */
  refreshAt?: number;
  /** The result of the last status write, which the informer may not have yet. */
  written?: Notification;
  /** The unreported transitions: their digest, and when they began and last changed on the monotonic clock. */
  batch?: { digest: string; firstAt: number; changedAt: number } | undefined;
  /** When `status.retry.notBefore` is due on the monotonic clock. */
  retry?: { notBefore: string; dueAt: number } | undefined;
  isSending?: boolean;
  /** The ID of what the last request has left of its message. */
  restId?: string | undefined;
  /** The result of a delivery, until the status records it. */
  outcome?: Outcome | undefined;
}

export class NotificationReconciler {
  readonly #cache = new Map<string, CacheEntry>();
  readonly #sending = new Set<Promise<void>>();
  readonly #deliveryContext: DeliveryContext;

  constructor(private readonly ctx: RoleContext, private readonly inputs: NotifierInputs) {
    this.#deliveryContext = createDeliveryContext(ctx, inputs.hosts);
  }

  async reconcile(key: string, signal: AbortSignal): Promise<Action> {
    const cached = this.inputs.notifications.get(key);
    const now = this.ctx.clock.now();
    if (!cached) {
      this.#cache.delete(key);
      return { await: "change" };
    }
    const uid = cached.metadata.uid!;
    if (this.#cache.get(key)?.uid !== uid) {
      this.#cache.set(key, {
        uid,
        sets: new IncompleteSetFinder(this.inputs),
        missingSets: new MissingSetTracker(this.inputs.view),
      });
    }
    const entry = this.#cache.get(key)!;
    const { written, outcome } = entry;
    const isBehind = written && isOlder(cached.metadata.resourceVersion!, written.metadata.resourceVersion!);
    const notification = isBehind ? written : cached;
    const status = startStatus(notification, now);
    if (entry.isSending) return { await: "change" };

    if (outcome) recordOutcome(status, outcome, now);
    const next = notification.spec.suspend ? {} : await this.#plan({ ...notification, status }, status, entry, now);
    entry.written = await updateStatus(this.ctx.client, NOTIFICATIONS, notification, status, signal);
    entry.outcome = undefined;
    const ready = findCondition(status.conditions, "Ready");
    if (
      ready?.status === "False" && ready.message !== findCondition(notification.status?.conditions, "Ready")?.message
    ) {
      this.ctx.events.event(notification, "Warning", ready.reason, ready.message);
    }
    if (next.delivery) this.#send(entry.written, entry, next.delivery);
    return next.after === undefined ? { await: "change" } : { after: next.after };
  }

  /** Resolves when no request is in progress. */
  async whenIdle(): Promise<void> {
    await Promise.all(this.#sending);
  }

  /** Updates the status, and returns what to send or the ms to wait. */
  async #plan(
    notification: Notification,
    status: NotificationStatus,
    entry: CacheEntry,
    now: number,
  ): Promise<{ delivery?: Delivery; after?: number | undefined }> {
    let after: number | undefined;
    let update: CommitUpdate | undefined;
    let branch: string | undefined;
    let pullRequest: PostUpdate | undefined;
    try {
      if (this.inputs.isCacheLost()) after = CACHE_POLL_MS;
      else {
        const all = this.inputs.view.listNeighbors(notification.metadata.namespace!).releases;
        const selected = all.filter((release) => isSelected(notification, release));
        if (notification.spec.commitStatus) {
          const commit = await this.#planCommit(notification, entry, all);
          update = commit.update;
          branch = update && findFollowedBranch(getFollowedRepository(this.inputs, notification));
          const { posts, updates, problem } = await planPosts(this.inputs, notification, selected);
          if (posts.length > 0) status.pullRequests = posts;
          else delete status.pullRequests;
          reportPostProblem(status, problem, now);
          if (!update) ({ pullRequest, after } = selectPost(updates, now));
          if (commit.waits.length > 0) after = Math.min(after ?? Infinity, ...commit.waits);
        } else if (!status.pending) after = await this.#collect(notification, status, entry, selected, now);
      }
    } catch (error) {
      if (!(error instanceof NotificationFailure)) throw error;
      setReady(status, error, now);
      return {};
    }
    const ready = findCondition(status.conditions, "Ready");
    const message = status.pending;
    // A rejection stays visible until the next delivery.
    const isChecked = ready?.observedGeneration === status.observedGeneration &&
      (ready?.status === "True" || ready?.reason === "DeliveryRejected" || ready?.reason === "PullRequestFailed");
    if (!message && !update && !pullRequest && isChecked) return { after };
    const elapsed = this.ctx.clock.monotonic();
    const notBefore = status.retry?.notBefore;
    if (entry.retry?.notBefore !== notBefore) {
      entry.retry = notBefore === undefined ? undefined : { notBefore, dueAt: elapsed + Date.parse(notBefore) - now };
    }
    const backoff = entry.retry ? entry.retry.dueAt - elapsed : 0;
    return backoff > 0
      ? { after: Math.min(backoff, after ?? Infinity) }
      : { delivery: { ...splitMessage(notification, message), update, branch, pullRequest } };
  }

  /** Returns the commit status that is due, and the times in ms after which another may be. */
  async #planCommit(
    notification: Notification,
    { sets, missingSets, refreshAt = -Infinity }: CacheEntry,
    all: readonly Release[],
  ): Promise<{ update?: CommitUpdate | undefined; waits: number[] }> {
    const elapsed = this.ctx.clock.monotonic();
    const missing = missingSets.track(all, elapsed);
    const tracker = new CommitTracker(this.inputs, notification, {
      now: this.ctx.clock.now(),
      findIncompleteSets: sets.find.bind(sets, notification),
      missingSets: new Set(missing.keys()),
    });
    const update = await tracker.findUpdate(notification.status!);
    const waits = [...missing.values(), tracker.pollMs ?? []].flat();
    return update?.isRefresh && elapsed < refreshAt ? { waits: [...waits, refreshAt - elapsed] } : { update, waits };
  }

  /** Queues a message once the transitions have settled. Returns the ms that remain until then. */
  async #collect(
    notification: Notification,
    status: NotificationStatus,
    entry: CacheEntry,
    selected: readonly Release[],
    now: number,
  ): Promise<number | undefined> {
    const { spec, metadata: { namespace = "" } } = notification;
    const { view, heartbeats } = this.inputs;
    if (selected.length > MAX_RELEASES) {
      const text = `${formatCount(selected.length, "Release")} are selected, but the limit is ${MAX_RELEASES}`;
      throw new NotificationFailure("TooManyReleases", `${text}: narrow spec.releases`);
    }
    const exists = (name: string): boolean => view.releases.get(`${namespace}/${name}`) !== undefined;
    const baseline = { reported: status.reported ?? "", since: Date.parse(status.since!), exists };
    const { transitions, reported, failing } = findTransitions(selected, spec.events, baseline, heartbeats);

    const steps = findStepTransitions(view, notification, failing);
    transitions.push(...steps.transitions);
    const elapsed = this.ctx.clock.monotonic();
    const { batch } = entry;
    const wait = durationMs(spec.groupWait);
    entry.batch = undefined;
    if (reported === status.reported && steps.reported === (status.reportedSteps ?? "") && transitions.length === 0) {
      return undefined;
    }
    // The first states are stored immediately. Later ones wait even without a message, which limits the writes.
    if (transitions.length > 0 || status.reported !== undefined) {
      const keys = transitions.map(({ subject, event, recovered }) => subject.name + event + recovered);
      const digest = keys.length > 0 ? sha256(keys.sort().join()) : "";
      entry.batch = batch?.digest === digest
        ? batch
        : { digest, firstAt: batch?.digest ? batch.firstAt : elapsed, changedAt: elapsed };
      const remaining = Math.min(entry.batch.changedAt + wait, entry.batch.firstAt + MAX_GROUP_WAITS * wait) - elapsed;
      if (remaining > 0) return remaining;
    }
    entry.batch = undefined;
    status.reported = reported;
    if (steps.reported) status.reportedSteps = steps.reported;
    else delete status.reportedSteps;
    if (transitions.length > 0) {
      const groups = groupTransitions(transitions, spec.webhook?.perRelease ? MAX_REQUESTS : MAX_LISTED);
      // All entries read their sets before the caches can change.
      await Promise.all(
        groups.flatMap((group) =>
          group.releases.map((one) => addDetails(view, namespace, group, one, this.ctx.options.uiUrl))
        ),
      );
      status.pending = { id: crypto.randomUUID(), time: rfc3339(now), groups };
    }
    return undefined;
  }

  #send(notification: Notification, entry: CacheEntry, delivery: Delivery): void {
    const { logger, metrics, signal } = this.ctx;
    const key = keyOf(notification);
    const deliveries = metrics.counter(
      "convoy_notification_deliveries_total",
      "Number of attempts to send a message or a commit status, by type and by result: Delivered or the reason of the failure",
      ["type", "result"],
    );
    entry.isSending = true;
    const fail = (error: unknown): Omit<Outcome, "generation"> => {
      if (error instanceof NotificationFailure) return { ...delivery, failure: error };
      if (!signal.aborted) logger.error("Cannot read the Secret of a Notification", error, { key });
      const failure = new NotificationFailure("DeliveryFailed", "Cannot read the Secret: see the log of the notifier");
      return { ...delivery, failure };
    };
    const sending = deliver(this.#deliveryContext, notification, delivery).catch(fail).then((result) => {
      const isContinued = delivery.message !== undefined && delivery.message.id === entry.restId;
      entry.outcome = { ...result, generation: notification.metadata.generation!, isContinued };
      entry.restId = delivery.rest?.id;
      if (delivery.message || delivery.update || delivery.pullRequest) {
        deliveries.inc({ type: notification.spec.type, result: entry.outcome.failure?.reason ?? "Delivered" });
      }
      if (delivery.update && !entry.outcome.failure) entry.refreshAt = this.ctx.clock.monotonic() + REFRESH_MS;
      entry.isSending = false;
      this.#sending.delete(sending);
      this.inputs.enqueue(key);
    });
    this.#sending.add(sending);
  }
}

/** Returns the most urgent post that is due, or else the ms until the next one is. */
function selectPost(updates: readonly PostUpdate[], now: number): { pullRequest?: PostUpdate; after?: number } {
  const posts = updates.map((update) => ({ update, wait: getPostBackoff(update, now), rank: rankPost(update) }));
  const [first] = posts.filter(({ wait }) => wait <= 0).sort((a, b) => a.rank - b.rank || a.wait - b.wait);
  if (first) return { pullRequest: first.update };
  return posts.length > 0 ? { after: Math.min(...posts.map(({ wait }) => wait)) } : {};
}

/** Returns the ms until a post is due, or less than 0 if it is overdue. New content precedes retries of its rank. */
function getPostBackoff({ post, last }: PostUpdate, now: number): number {
  if (!last?.retry || last.sha !== post.sha || last.version !== post.version) return -Infinity;
  const wait = Date.parse(last.retry.notBefore) - now;
  // A longer wait means that the clock was set back.
  return wait > 2 * MAX_RETRY_MS ? 0 : wait;
}

/** Returns a copy of the status for the current spec. */
function startStatus({ metadata, spec, status: old }: Notification, now: number): NotificationStatus {
  const status: NotificationStatus = { ...old, observedGeneration: metadata.generation! };
  if (isCurrent(old, { metadata })) return status;
  // A new object reports everything after its creation, even if the notifier was down at that time.
  status.since = old?.observedGeneration === undefined ? metadata.creationTimestamp! : rfc3339(now);
  delete status.retry;
  if (spec.suspend || spec.commitStatus) {
    delete status.reported;
    delete status.reportedSteps;
    delete status.pending;
  }
  if (!spec.commitStatus) delete status.pullRequests;
  if (spec.suspend) setReady(status, "Suspended", now);
  return status;
}
