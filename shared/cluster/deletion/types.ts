import type { Release } from "../../api/mod.ts";
import type { Unstructured, WriteOptions } from "../../kube/client/mod.ts";
import type { Target } from "../target/mod.ts";

/** The name of a PersistentVolumeClaim. For the claims of a StatefulSet, `*` replaces the Pod's index: `data-db-*`. */
export type ClaimUse = string;

/** The workloads that use a Secret. Their settings can contain Secret data. */
export interface Client {
  /** The names of the Secrets and ConfigMaps that the workloads refer to. */
  secrets: readonly string[];
  configMaps: readonly string[];
  /** The workloads' arguments, environment and rendered configuration. */
  settings: readonly string[];
  containers: readonly unknown[];
  /** Whether an agent or a driver gives the workloads files from a secret store, which Convoy cannot read. */
  readsVault?: boolean;
  /** All manifests that were rendered together with the workloads and are in the same namespace. */
  objects: readonly Unstructured[];
}

/**
 * Says where to look for data that may need a Secret's generated values, such as a database that needs its password.
 */
export interface SecretUses {
  /**
   * The workloads that use the Secret. If set, Convoy also looks for data on the servers that they connect to: the
   * claims of in-cluster servers, and databases and object stores outside the cluster.
   */
  claims: readonly ClaimUse[];
  /**
   * The workloads that use the Secret. If set, the claims of the in-cluster servers that they connect to count too, and
   * so do their databases and object stores outside the cluster.
   */
  client?: Client;
}

/** The operation that deletes an object. `uninstall` covers both deleting and retiring a Release. */
export type DeletionCause = "prune" | "uninstall" | "recreate" | "hook";

/** An inventory entry that is not being deleted. It may not exist on the cluster yet. */
export interface RetainedObject {
  key: { group: string; kind: string; namespace: string; name: string };
  /** The `namespace/name` of the object's Release, if it differs from the Release that is deleting. */
  release?: string;
}

/** The context shared by a batch of deletions. */
export interface DeletionScope {
  target: Target;
  release: Release;
  cause: DeletionCause;
  /** The user for writes. Reads use the Cluster's credentials, which can see more than a ServiceAccount. */
  impersonate?: WriteOptions["impersonate"];
  signal?: AbortSignal;
  /** Objects whose namespace and CustomResourceDefinition must not be deleted. */
  retained?(): readonly RetainedObject[];
  /** Whether the Release that manages this live object is deleting it too. Defaults to false. */
  isAlsoDeleted?(object: Unstructured): boolean;
  /** The namespace of `createNamespace.deletionPolicy: Delete`. Its claims and unmanaged objects may be deleted, except for orphans. */
  disposableNamespace?: { name: string; isOrphan(object: Unstructured): boolean };
  /** For a preview: returns the manifest that the rollout applies to this live object before it deletes anything. */
  findUpdate?: ((object: Unstructured) => Unstructured | undefined) | undefined;
}

export interface DeleteOptions {
  /** The object's last manifest, or the new one for `recreate`. Its markers apply in addition to the live ones. */
  manifest?: Unstructured | undefined;
  /**
   * Where to look for data that may be inaccessible without this Secret. Set only for a Secret with generated values,
   * such as a database password.
   */
  uses?: SecretUses | undefined;
  /**
   * If true, Convoy keeps this Secret while the data in `uses` may need it, although the Secret has the annotation
   * `convoy.kumodo.io/delete-data`. True if the Release also has that annotation on an object of another kind, such as
   * a PersistentVolumeClaim.
   */
  sharesDeleteData?: boolean;
  /** The manifest explicitly requests this deletion. That covers the object's own data, but not other objects. */
  requested?: boolean;
  /** Keeps the object visible until its dependents are deleted. */
  foreground?: boolean;
  /** Sends the delete request even if the scope's signal is aborted. */
  uninterruptible?: boolean;
}

/** A decision not to delete an object. */
export interface Denial {
  /**
   * - `keep`: the object is meant to stay, so the Release should orphan it.
   * - `hold`: deleting it is unsafe until the cluster changes or a user allows it.
   * - `wait`: it can be deleted shortly, without user action.
   */
  kind: "keep" | "hold" | "wait";
  /** A clause that follows the object's name in a message. */
  reason: string;
}

/** `terminating` means that the delete request was accepted, but the object may still exist. */
export type DeleteResult = { kind: "deleted" } | { kind: "terminating" } | Denial;
