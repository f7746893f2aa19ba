/** Prevents deletions that would destroy data or break running workloads. @module */
import { getClusterRef, getSourceRef, goesToHub, GROUP, type Release } from "../../api/mod.ts";
import { keyOf, parseApiVersion, type Resource, StatusError, type Unstructured } from "../../kube/client/mod.ts";
import { confirmUnserved, getOwner } from "../target/mod.ts";
import { checkClaimSecret } from "./claim_secrets.ts";
import { checkCrd, checkNamespace } from "./contents.ts";
import { findDependents } from "./dependents.ts";
import type { DeleteOptions, DeleteResult, DeletionCause, DeletionScope, Denial } from "./types.ts";
import { allowsDataLoss, deleteDataHint, findKeepMarker, findKeepReason } from "./markers.ts";
import { CRD, formatObject, getGroupKind, isContainerKind, isStorage, NAMESPACE, STATEFUL_SET } from "./objects.ts";
import { checkPodUse } from "./pods.ts";
import { ClusterReader, CRDS, isForbidden } from "./reader.ts";
import { canAdoptPods, deletesItsClaims, detachClaims } from "./stateful_set.ts";
import { checkStorage } from "./storage.ts";
import { getField } from "../../base/json_fields/mod.ts";

/** Field manager of the patches that prepare a deletion. */
const FIELD_MANAGER = "convoy-deletion";

/** How an allowed deletion treats dependents: delete them, orphan all of them, or detach claims first. */
type Approval = { kind: "cascade" | "orphan" } | { kind: "detach"; claims: Unstructured[] };

/**
 * Checks and performs one batch of deletions. Reads are cached, so create a new guard once earlier deletions matter. The
 * caller verifies that the object belongs to its Release.
 *
 * A read that fails throws and deletes nothing. A required read that is forbidden results in a `hold`.
 */
export class DeletionGuard {
  readonly #reader: ClusterReader;

  constructor(private readonly scope: DeletionScope) {
    this.#reader = new ClusterReader(scope.target, scope.signal);
  }

  /** Returns why the object may not be deleted, or undefined if it may. Changes nothing. */
  async check(live: Unstructured, options: DeleteOptions = {}): Promise<Denial | undefined> {
    const decision = await this.#decide(live, options);
    return "reason" in decision ? decision : undefined;
  }

  /**
   * Deletes exactly this version of the object if {@link check} allows it.
   *
   * @throws StatusError 409 if the object changed since it was read; read it again and retry
   */
  async delete(resource: Resource, live: Unstructured, options: DeleteOptions = {}): Promise<DeleteResult> {
    const decision = await this.#decide(live, options);
    if ("reason" in decision) return decision;
    const { target: { client }, impersonate, signal } = this.scope;
    const request = { ...(impersonate && { impersonate }), ...(signal && !options.uninterruptible && { signal }) };
    if (decision.kind === "detach") {
      await detachClaims(client, resource, live, decision.claims, { ...request, fieldManager: FIELD_MANAGER });
      return {
        kind: "wait",
        reason: "its PersistentVolumeClaims are being detached so that they are not deleted with it",
      };
    }
    const { uid, resourceVersion } = live.metadata;
    try {
      const response = await client.delete(resource, live.metadata, {
        ...request,
        preconditions: { ...(uid && { uid }), ...(resourceVersion && { resourceVersion }) },
        propagationPolicy: decision.kind === "orphan" ? "Orphan" : options.foreground ? "Foreground" : "Background",
      });
      // Some kinds return the object even when it is deleted, so only a Status is conclusive.
      const isDeleted = getField(response, "status") === "Success" && uid &&
        getField(response, "details", "uid") === uid;
      return { kind: isDeleted ? "deleted" : "terminating" };
    } catch (error) {
      if (!(error instanceof StatusError) || error.code !== 404) throw error;
      if (!error.status.details?.name) await confirmUnserved(this.scope.target, resource);
      return { kind: "deleted" };
    }
  }

  /** Sends the delete request as a dry run. @throws StatusError if RBAC or admission rejects it */
  async dryRun(resource: Resource, live: Unstructured): Promise<void> {
    const { target: { client }, impersonate, signal } = this.scope;
    await client.delete(resource, live.metadata, {
      ...(impersonate && { impersonate }),
      ...(signal && { signal }),
      dryRun: true,
    });
  }

  async #decide(
    live: Unstructured,
    { manifest, uses, sharesDeleteData = false, requested = false }: DeleteOptions,
  ): Promise<Denial | Approval> {
    const { cause, release } = this.scope;
    const needed = checkHubObject(live, release, cause);
    if (needed) return needed;
    // A hook's Job or Pod can only run again by being replaced.
    const isReplaceable = cause === "hook"
      ? ["batch/Job", "/Pod"].includes(getGroupKind(live))
      : cause === "recreate" && requested;
    const marker = isReplaceable ? undefined : findKeepReason(live, cause, release) ?? findKeepMarker(manifest, cause);
    if (marker) return { kind: "keep", reason: marker };
    // Convoy's objects own no data, and the target cluster cannot have dependents of them.
    if (live.apiVersion.startsWith(`${GROUP}/`) && goesToHub(release, GROUP)) return { kind: "cascade" };
    if (cause === "recreate" && manifest && canAdoptPods(live, manifest)) return { kind: "orphan" };
    // When pruning, the live object is more recent than the manifest: a user may have withdrawn the permission.
    const deleteData = allowsDataLoss(cause === "recreate" ? manifest : live);
    try {
      return await checkStorage(live, deleteData || requested, this.#reader, cause) ??
        await checkClaimSecret(live, deleteData && !sharesDeleteData ? undefined : uses, this.#reader, this.scope) ??
        await this.#checkContents(live, deleteData) ??
        await checkPodUse(live, live, this.#reader, this.scope) ??
        await this.#checkDependents(live, deleteData);
    } catch (error) {
      if (!isForbidden(error)) throw error;
      const fix = "grant the Cluster's credentials that permission";
      return { kind: "hold", reason: `cannot check what would be deleted with it: ${error.message} (${fix})` };
    }
  }

  async #checkContents(object: Unstructured, deleteData: boolean): Promise<Denial | undefined> {
    if (getGroupKind(object) === NAMESPACE) return await checkNamespace(object, deleteData, this.#reader, this.scope);
    if (getGroupKind(object) !== CRD) return undefined;
    // Dependents are listed without their spec.
    const crd = object.spec ? object : await this.#reader.get(CRDS, object.metadata.name);
    return crd && await checkCrd(crd, this.#reader, this.scope);
  }

  async #checkDependents(root: Unstructured, deleteData: boolean): Promise<Denial | Approval> {
    const canDetach = getGroupKind(root) === STATEFUL_SET && ["prune", "uninstall"].includes(this.scope.cause);
    const claims: Unstructured[] = [];
    const dependents = await findDependents(root, deleteData, this.#reader);
    for (const dependent of dependents) {
      const denial = await this.#checkDependent(dependent, root, deleteData);
      if (!denial) continue;
      if (!canDetach || !dependent.metadata.ownerReferences?.some(({ uid }) => uid === root.metadata.uid)) {
        return denial;
      }
      claims.push(dependent);
    }
    // The StatefulSet controller can add ownerReferences at any moment, so the policy counts even if none were found.
    const mayGainClaims = canDetach && deletesItsClaims(root) && !deleteData && dependents.length === 0;
    return claims.length > 0 || mayGainClaims ? { kind: "detach", claims } : { kind: "cascade" };
  }

  async #checkDependent(dependent: Unstructured, root: Unstructured, deleteData: boolean): Promise<Denial | undefined> {
    const { cause, release, isAlsoDeleted } = this.scope;
    const hold = (detail: string): Denial => ({
      kind: "hold",
      reason: `its dependent ${formatObject(dependent)} would be deleted with it (${detail})`,
    });
    const marker = findKeepMarker(dependent, cause);
    const owner = getOwner(dependent)?.release;
    if (marker) return hold(marker);
    if (owner && owner !== keyOf(release) && !isAlsoDeleted?.(dependent)) {
      return hold(`managed by Release ${owner}`);
    }
    if (isStorage(dependent) && !deleteData && !allowsDataLoss(dependent)) {
      const retain = "to keep it, first roll out persistentVolumeClaimRetentionPolicy.whenDeleted: Retain; ";
      return hold((deletesItsClaims(root) ? retain : "") + deleteDataHint(cause));
    }
    const denial = isContainerKind(dependent)
      ? await this.#checkContents(dependent, deleteData)
      : await checkStorage(dependent, true, this.#reader, cause);
    return denial ? hold(denial.reason) : await checkPodUse(dependent, root, this.#reader, this.scope);
  }
}

/** Returns why a Release with `spec.hub` may not delete the object, or undefined if these rules allow it. */
function checkHubObject(live: Unstructured, release: Release, cause: DeletionCause): Denial | undefined {
  const { group } = parseApiVersion(live.apiVersion);
  if (!goesToHub(release, group)) return undefined;
  if (cause !== "prune") return { kind: "keep", reason: "objects in the hub are deleted only by pruning" };
  const source = getSourceRef(release);
  const needed = new Map<string, { namespace?: string; name: string }>([
    ["Release", release.metadata],
    ["Cluster", getClusterRef(release)],
    [source.resource.kind, source],
  ]).get(live.kind);
  return group === GROUP && needed && keyOf({ metadata: needed }) === keyOf(live)
    ? { kind: "keep", reason: "a Release does not delete itself, its source or its Cluster" }
    : undefined;
}
