/**
 * Applies one object to a target cluster.
 *
 * An unchanged object costs one request. A change or a creation costs two, or one if the caller knows the object or its
 * absence. Each costs one more when fields change owner.
 *
 * @module
 */
import type { Release } from "../../api/mod.ts";
import { keyOf, type Resource, StatusError, type Unstructured } from "../../kube/client/mod.ts";
import type { Pattern } from "../drift/mod.ts";
import type { Target } from "../target/mod.ts";
import { findSkipMarker, type Skip } from "./common/annotations.ts";
import { dependsOnAutoscalers, findAutoscaledPaths } from "./preserve/autoscaled.ts";
import { KeyLock } from "./common/key_lock.ts";
import { type FindChange, withIgnoredChanges } from "./preserve/ignored_changes.ts";
import { withoutIgnoredPaths } from "./preserve/ignored_paths.ts";
import { checkOwnership, formatOwner } from "./ownership/owner.ts";
import { planOwnershipChange } from "./write/managed_fields.ts";
import { type ApplyPolicy, resolveApplyPolicy } from "./preserve/policy.ts";
import { findPlaceholders } from "./preserve/preserved.ts";
import { deleteForRecreation, immutableFields, isRecreationFutile, withLiveFields } from "./write/recreate.ts";
import { explainRejection, isSafeWarning } from "./common/errors.ts";
import { changeOwnership, getLive, type Impersonation, objectKey, withLivePreconditions } from "./write/requests.ts";
import { isRefusal, keepIrreversibleFields } from "./write/irreversible.ts";
import type { Past } from "./write/past.ts";
import { isSettled } from "./write/settled.ts";
import { createObject, updateEdited, updateObject, type WriteContext } from "./write/write.ts";

const MAX_ATTEMPTS = 4;
/** The number of attempts that require the resourceVersion of an object without a status. */
const EXACT_ATTEMPTS = 2;

export interface ApplyOptions {
  impersonate?: Impersonation;
  signal?: AbortSignal;
  /** The object is not expected to exist, so the initial read is skipped. */
  absent?: boolean;
  /**
   * The object from a watch cache, which may be outdated. It replaces the initial read only for a write that requires its
   * UID and resourceVersion, so it never changes the outcome.
   */
  cached?: Unstructured | undefined;
  /** All manifests of the Release, which show the autoscalers that it adds or removes. */
  manifests?: readonly Unstructured[] | undefined;
  /**
   * The object's manifests from earlier rollouts. The cluster can reject a field's earlier value in a rollback or a Git
   * revert, such as the old size of an expanded volume. If `past` is set, the apply then keeps that field's live value
   * instead of failing.
   */
  past?: Past | undefined;
  /**
   * Returns how the manifest has changed since an earlier rollout. An ignore rule with `applyChanges` needs this to
   * write an ignored field when its value changes in the source. If unset, ignored fields are never written.
   */
  findChange?: FindChange | undefined;
  /** Awaited before each attempt to change the live object. If it throws, the object is not changed. */
  onUpdate?(live: Unstructured): Promise<void>;
  /**
   * Awaited before the live object is deleted for recreation. It must persist enough for another process to apply the
   * object if this one crashes. If it throws, the object is not deleted.
   */
  onRecreate?(live: Unstructured): Promise<void>;
}

export type ApplyOutcome =
  | {
    kind: "created" | "changed" | "unchanged";
    /** The object on the target. For an excluded object, which is not read, this is the manifest. */
    object: Unstructured;
    /** The object before the apply, if it existed. */
    live?: Unstructured;
    /** The object existed without an owner label and now belongs to this Release. */
    adopted: boolean;
    /** `live` was deleted and created again, because an immutable field changed. */
    recreated?: true;
    /** The manifest's replica count was not applied, because an autoscaler controls it. */
    autoscaled?: true;
    /** The object is `unchanged` because an annotation or label forbids writing it. */
    skipped?: Skip;
    /** Field managers whose fields Convoy took over. */
    takenOver?: string[];
    /** Paths of live fields that were removed because they are incompatible with the manifest. */
    removedFields?: string[];
    /** Warnings from the target. For a Secret, only those that cannot quote a value. */
    warnings?: string[];
  }
  /** The object belongs to another Release and was not changed. */
  | { kind: "conflict"; live: Unstructured; owner: string }
  /** The object is being deleted. Retry after the deletion; `live.metadata.finalizers` shows what delays it. */
  | { kind: "terminating"; live: Unstructured };

// Reading and applying are one step, so that two Releases in this process cannot both see an object as unowned.
const locks = new WeakMap<Target, KeyLock>();

function getLock(target: Target): KeyLock {
  return locks.getOrInsertComputed(target, () => new KeyLock());
}

/**
 * Checks the live object's owner and applies the manifest. Preconditions on the write ensure that an object that was
 * claimed, replaced or deleted since the check is read again.
 *
 * @param desired from {@link ./desired.ts desiredObject}
 * @throws StatusError with a user-facing message if the target rejects the object, TransportError or TargetError if the
 * target is unreachable
 */
export async function applyObject(
  target: Target,
  resource: Resource,
  desired: Unstructured,
  release: Release,
  options: ApplyOptions = {},
): Promise<ApplyOutcome> {
  const skipped = findSkipMarker(desired);
  if (skipped) return { kind: "unchanged", object: desired, adopted: false, skipped };
  try {
    return await getLock(target).run(
      `${resource.group}/${resource.plural}/${keyOf(desired)}`,
      () => new Apply(target, resource, desired, release, options).run(),
    );
  } catch (error) {
    throw error instanceof StatusError ? explainRejection(error, desired) : error;
  }
}

/** Returns the outcome of an apply that may not write this live object. */
export function findObstacle(desired: Unstructured, live: Unstructured, release: Release): ApplyOutcome | undefined {
  if (checkOwnership(live, release) === "other") return { kind: "conflict", live, owner: formatOwner(live) };
  if (live.metadata.deletionTimestamp) return { kind: "terminating", live };
  const skipped = findSkipMarker(desired, live);
  return skipped && { kind: "unchanged", object: live, live, adopted: false, skipped };
}

class Apply {
  readonly #context: WriteContext;
  readonly #warnings = new Set<string>();
  readonly #takenOver = new Set<string>();
  readonly #removedFields: string[] = [];
  /** The object as first read. */
  #before: Unstructured | undefined;
  /** Whether the live object comes from a cache, and no write has confirmed it yet. */
  #isUnconfirmed = false;
  #autoscaled: readonly Pattern[] = [];
  #created = false;
  #deleted = false;
  #needsReapply = false;
  /** Immutable fields that admission rewrites on creation. Their live values are sent. */
  #rewrittenFields: readonly string[] | undefined;
  /**
   * The manifest, plus an annotation that lists the fields that must keep their live values. It is set once the cluster
   * has rejected a field's earlier value in a rollback or a Git revert.
   */
  #marked: Unstructured | undefined;

  constructor(
    readonly target: Target,
    readonly resource: Resource,
    readonly desired: Unstructured,
    readonly release: Release,
    readonly options: ApplyOptions,
  ) {
    const { impersonate, signal } = options;
    const onWarning = (text: string): void => {
      if (isSafeWarning(text, desired)) this.#warnings.add(text);
    };
    this.#context = {
      target,
      resource,
      release,
      options: { ...(impersonate ? { impersonate } : {}), ...(signal ? { signal } : {}), onWarning },
    };
  }

  async run(): Promise<ApplyOutcome> {
    const { cached, absent } = this.options;
    this.#isUnconfirmed = cached !== undefined && this.#startsWithWrite(cached);
    let live = this.#isUnconfirmed ? cached : absent && !cached ? undefined : await this.#read();
    for (let attempt = 1;; attempt++) {
      if (live) {
        const obstacle = findObstacle(this.desired, live, this.release);
        if (obstacle) return obstacle;
        if (!this.#created) this.#before ??= live;
      }
      try {
        return this.#outcome(live ? await this.#update(live, attempt) : await this.#create());
      } catch (error) {
        if (!(error instanceof StatusError)) throw error;
        const fields = immutableFields(error);
        // The server merges before it checks preconditions, so an unread object can also cause a 500.
        const mayBeStale = error.code === 409 || error.code === 422 || error.code === 500 && !live ||
          this.#isUnconfirmed && error.code !== 429;
        if (!mayBeStale && !fields && !(live && this.options.past && isRefusal(error))) throw error;
        if (this.#isUnconfirmed) this.#before = undefined;
        this.#isUnconfirmed = false;
        const latest = await this.#read();
        // A terminating object can block the creation, and be gone by the time of the read.
        const isStale = !isSameVersion(live, latest) || (!live && error.code === 409);
        if (attempt < MAX_ATTEMPTS && isStale) {
          live = latest;
          continue;
        }
        if (!live || !latest || live.metadata.uid !== latest.metadata.uid || this.#deleted) throw error;
        const dryRun = (manifest: Unstructured): Promise<unknown> => this.#dryRunUpdate(manifest, latest);
        if (!this.#marked && (this.#marked = await keepIrreversibleFields(this, latest, error, dryRun))) {
          live = latest;
          attempt = 0;
          continue;
        }
        if (!fields || this.#rewrittenFields) throw error;
        if (await isRecreationFutile(this, latest, fields)) this.#rewrittenFields = fields;
        else if (await deleteForRecreation(this, latest, error, fields)) {
          this.#deleted = true;
          // The object is missing now, so a shutdown must not abort its creation.
          delete this.#context.options.signal;
          attempt = 0;
        } else if (attempt >= MAX_ATTEMPTS) throw error;
        live = this.#deleted ? undefined : await this.#read();
      }
    }
  }

  /** Whether the first request for this object is its apply. Any other conclusion needs a current read. */
  #startsWithWrite(live: Unstructured): boolean {
    const { release, desired } = this;
    const { uid, resourceVersion, managedFields, deletionTimestamp } = live.metadata;
    if (!uid || !resourceVersion || !managedFields || deletionTimestamp) return false;
    if (checkOwnership(live, release) !== "own" || findSkipMarker(desired, live)) return false;
    if (dependsOnAutoscalers(desired, live)) return false;
    const policy = this.#policy(live);
    return !planOwnershipChange(live, desired, policy) &&
      !isSettled(live, withoutIgnoredPaths(desired, live, policy).body);
  }

  #policy(live: Unstructured): ApplyPolicy {
    return resolveApplyPolicy(this.release, this.desired, live, this.target, this.#autoscaled);
  }

  #read(): Promise<Unstructured | undefined> {
    const { signal, impersonate } = this.#context.options;
    return getLive(this.target, this.resource, objectKey(this.desired), signal, impersonate);
  }

  async #create(): Promise<Unstructured> {
    const object = await createObject(this.#context, this.desired);
    this.#created = true;
    return (await this.#updateOwnership(object, this.#policy(object))).object;
  }

  async #update(live: Unstructured, attempt: number): Promise<Unstructured> {
    await this.options.onUpdate?.(live);
    this.#autoscaled = await findAutoscaledPaths(this.target, this.release, this.desired, live, this.options);
    const policy = this.#policy(live);
    const { object: latest } = await this.#updateOwnership(live, policy);
    const manifest = this.#marked ?? this.desired;
    const desired = this.#rewrittenFields ? withLiveFields(manifest, latest, this.#rewrittenFields) : manifest;
    // A placeholder may have been filled in while ownership changed.
    const latestPolicy = latest === live ? policy : this.#policy(latest);
    const edited = await withIgnoredChanges(latest, desired, this.release, this.target, this.options.findChange);
    const { body, usesLive } = withoutIgnoredPaths(desired, edited ?? latest, latestPolicy);
    if (!this.#needsReapply && !edited && isSettled(latest, body)) return latest;
    // The resourceVersion also stops a write that arrives after another process has taken over. Controllers update a status
    // constantly, so after a read of such an object it is required only if the body depends on live values, or if another
    // Release could claim the object. The last attempt accepts the second risk to make progress.
    const isQuiet = latest.status === undefined && attempt <= EXACT_ATTEMPTS;
    const exact = this.#isUnconfirmed || isQuiet || usesLive || this.#rewrittenFields !== undefined ||
      findPlaceholders(body).length > 0 ||
      attempt < MAX_ATTEMPTS && checkOwnership(latest, this.release) !== "own";
    const request = [this.#context, withLivePreconditions(body, latest, exact), latest, latestPolicy.ignore] as const;
    const written = edited ? await updateEdited(...request, edited) : await updateObject(...request);
    this.#isUnconfirmed = false;
    this.#needsReapply = written.needsReapply;
    this.#removedFields.push(...written.removed);
    const { object, tookOver } = await this.#updateOwnership(
      written.object,
      edited ? this.#policy(written.object) : latestPolicy,
    );
    // Fields that were adopted only after the write may have to be removed too.
    return (tookOver || this.#needsReapply) && attempt < MAX_ATTEMPTS
      ? await this.#update(object, attempt + 1)
      : object;
  }

  #dryRunUpdate(manifest: Unstructured, live: Unstructured): Promise<unknown> {
    const policy = this.#policy(live);
    const { onWarning: _, ...options } = this.#context.options;
    const context = { ...this.#context, options: { ...options, dryRun: true } };
    return updateObject(context, withoutIgnoredPaths(manifest, live, policy).body, live, policy.ignore);
  }

  async #updateOwnership(
    live: Unstructured,
    policy: ApplyPolicy,
  ): Promise<{ object: Unstructured; tookOver: boolean }> {
    const change = planOwnershipChange(live, this.desired, policy);
    if (!change) return { object: live, tookOver: false };
    const object = await changeOwnership(this.target, this.resource, live, change, this.#context.options);
    for (const manager of change.takenOver) this.#takenOver.add(manager);
    return { object, tookOver: change.takenOver.length > 0 };
  }

  #outcome(object: Unstructured): ApplyOutcome {
    const live = this.#before;
    const changed = live?.metadata.resourceVersion !== object.metadata.resourceVersion;
    return {
      kind: this.#created ? "created" : changed ? "changed" : "unchanged",
      object,
      ...(live ? { live } : {}),
      adopted: live !== undefined && !this.#created && checkOwnership(live, this.release) === "none",
      ...(this.#autoscaled.length > 0 && !this.#created ? { autoscaled: true } : {}),
      ...(this.#deleted ? { recreated: true } : {}),
      ...(this.#takenOver.size > 0 ? { takenOver: [...this.#takenOver] } : {}),
      ...(this.#removedFields.length > 0 ? { removedFields: this.#removedFields } : {}),
      ...(this.#warnings.size > 0 ? { warnings: [...this.#warnings] } : {}),
    };
  }
}

function isSameVersion(a: Unstructured | undefined, b: Unstructured | undefined): boolean {
  return a?.metadata.uid === b?.metadata.uid && a?.metadata.resourceVersion === b?.metadata.resourceVersion;
}
