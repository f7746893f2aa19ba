/**
 * Implements `spec.createNamespace`. The namespace gets no owner label and no inventory entry, so any number of
 * Releases can share it. Each Release sets its labels and annotations under its own field manager.
 * @module
 */
import { createHash } from "node:crypto";
import { getEnvironment, NAMESPACES, type Release } from "../../api/mod.ts";
import { PRUNE_ANNOTATION } from "../deletion/mod.ts";
import { hasReason, keyOf, type Unstructured } from "../../kube/client/mod.ts";
import { getOwner, type Target, unconfined } from "../target/mod.ts";
import { impersonation } from "./write/impersonation.ts";
import { isOwnEntry, unionFields } from "./common/manager.ts";
import { getLive, withCreatePrecondition, withLivePreconditions } from "./write/requests.ts";

const MANAGER_PREFIX = "convoy-namespace:";
const MAX_MANAGER_LENGTH = 128;
const MAX_ATTEMPTS = 5;

/** Namespace annotation with the `namespace/name` of the Release that created it. It is set in the creating request. */
const CREATED_BY = "convoy.kumodo.io/created-by";
/** Namespace annotation that is `Delete` while its creator has `createNamespace.deletionPolicy: Delete`. */
const POLICY = "convoy.kumodo.io/deletion-policy";
/** Annotation of an object, such as a claim, that an uninstall has left for the deletion of its namespace. */
export const DELETE_WITH_NAMESPACE = "convoy.kumodo.io/delete-with-namespace";

type Section = "labels" | "annotations";

interface NamespacePlan {
  metadata: Record<Section, Record<string, string>>;
  /** Keys that another Release has set to a different value. */
  conflicts: string[];
  needsWrite: boolean;
}

/**
 * Creates `spec.render.targetNamespace` and updates its labels and annotations. Does nothing without
 * `spec.createNamespace`, and only reads if the namespace is up to date. Writes use the Release's permissions.
 *
 * @returns a warning if a label or annotation was skipped because another Release or a manifest sets a different value
 * @throws StatusError if the target rejects the request, TransportError or TargetError if it is unreachable
 */
export async function ensureNamespace(
  target: Pick<Target, "client" | "unconfined">,
  release: Release,
  signal?: AbortSignal,
): Promise<string | undefined> {
  const name = release.spec.render.targetNamespace;
  if (!release.spec.createNamespace || !name) return undefined;
  const fieldManager = namespaceManager(release);
  const options = { ...impersonation(release), ...(signal ? { signal } : {}), fieldManager, force: true };
  for (let attempt = 1;; attempt++) {
    // Read without impersonation, because a namespace-scoped ServiceAccount usually cannot read the Namespace.
    const live = await getLive(unconfined(target), NAMESPACES, { name }, signal);
    if (live?.metadata.deletionTimestamp) return undefined;
    const { metadata, conflicts, needsWrite } = planNamespace(release, live, fieldManager);
    const body: Unstructured = { apiVersion: "v1", kind: "Namespace", metadata: { name, ...metadata } };
    try {
      // The last attempt drops the version check, so that many Releases starting together all make progress.
      const guarded = live ? withLivePreconditions(body, live, attempt < MAX_ATTEMPTS) : withCreatePrecondition(body);
      if (needsWrite) await target.client.apply(NAMESPACES, guarded, options);
    } catch (error) {
      if (attempt < MAX_ATTEMPTS && (hasReason(error, "Conflict", "AlreadyExists"))) continue;
      throw error;
    }
    if (conflicts.length === 0) return undefined;
    return `spec.createNamespace did not set ${conflicts.join(", ")} on Namespace ${name}, because another Release ` +
      "or a manifest set a different value. Use the same value everywhere, or overwrite it once with kubectl.";
  }
}

/** Returns the Namespace before and after {@link ensureNamespace}, or undefined if that would not write it. */
export async function previewNamespace(
  target: Pick<Target, "client" | "unconfined">,
  release: Release,
  onWarning: (text: string) => void,
): Promise<{ live: Unstructured | undefined; result: Unstructured } | undefined> {
  const name = release.spec.render.targetNamespace;
  if (!release.spec.createNamespace || !name) return undefined;
  const live = await getLive(unconfined(target), NAMESPACES, { name });
  const fieldManager = namespaceManager(release);
  const { metadata, needsWrite } = planNamespace(release, live, fieldManager);
  if (!needsWrite || live?.metadata.deletionTimestamp) return undefined;
  const body: Unstructured = { apiVersion: "v1", kind: "Namespace", metadata: { name, ...metadata } };
  const options = { ...impersonation(release), fieldManager, force: true, dryRun: true, onWarning };
  return { live, result: live ? await target.client.apply(NAMESPACES, body, options) : body };
}

/**
 * Returns the target namespace if the Release agrees to its deletion. The Releases of a pull request end together, so by
 * default they follow the one that created the namespace.
 */
export function getDisposableNamespace(release: Release): string | undefined {
  const { createNamespace, render } = release.spec;
  const policy = createNamespace?.deletionPolicy ?? (getEnvironment(release) ? "Delete" : "Orphan");
  return policy === "Delete" ? render.targetNamespace : undefined;
}

/** Returns undefined if this Release, or another of its hub namespace, created the namespace in order to delete it. */
export function explainNotDisposable(live: Unstructured, release: Release): string | undefined {
  const creator = readRecord(live, CREATED_BY);
  if (!creator?.startsWith(`${release.metadata.namespace}/`)) return "this Release is not recorded as its creator";
  // The creator's spec can be newer than the annotation.
  const isWithdrawn = creator === keyOf(release) && release.spec.createNamespace?.deletionPolicy !== "Delete";
  if (readRecord(live, POLICY) === "Delete" && !isWithdrawn) return undefined;
  return `its creator, Release ${creator}, has not rolled out createNamespace.deletionPolicy: Delete`;
}

/** Reads an annotation that {@link ensureNamespace} wrote. One from a manifest or a copied Namespace does not count. */
function readRecord({ metadata: { annotations, managedFields = [] } }: Unstructured, key: string): string | undefined {
  const written = unionFields(managedFields.filter(({ manager }) => manager?.startsWith(MANAGER_PREFIX)));
  return written.has(fieldPath("annotations", key)) ? annotations?.[key] : undefined;
}

function fieldPath(section: Section, key: string): string[] {
  return ["f:metadata", `f:${section}`, `f:${key}`];
}

/** Returns the annotations that decide whether the namespace can be deleted. */
function planRecords(release: Release, live: Unstructured | undefined, hasProtected: boolean): Record<string, string> {
  const isCreator = !live || readRecord(live, CREATED_BY) === keyOf(release);
  const origin = isCreator && { [CREATED_BY]: keyOf(release) };
  const policy = release.spec.createNamespace?.deletionPolicy;
  if (isCreator && policy === "Delete") return { ...origin, [POLICY]: policy };
  const isDisposable = live !== undefined && readRecord(live, POLICY) === "Delete";
  if (isDisposable && !isCreator && getDisposableNamespace(release)) return {};
  // The annotation protects the namespace from a Release that also renders it, or that would delete it.
  const protects = !live || getOwner(live) !== undefined || hasProtected ||
    (isDisposable && (isCreator || policy === "Orphan"));
  return { ...origin, ...(protects && { [PRUNE_ANNOTATION]: "Disabled" }) };
}

function namespaceManager(release: Release): string {
  const manager = MANAGER_PREFIX + keyOf(release);
  if (manager.length <= MAX_MANAGER_LENGTH) return manager;
  return MANAGER_PREFIX + createHash("sha256").update(manager).digest("hex");
}

function planNamespace(release: Release, live: Unstructured | undefined, fieldManager: string): NamespacePlan {
  const entries = live?.metadata.managedFields ?? [];
  const own = unionFields(entries.filter((entry) => entry.manager === fieldManager));
  const peers = unionFields(
    entries.filter((entry) =>
      isOwnEntry(entry) || entry.manager !== fieldManager && entry.manager?.startsWith(MANAGER_PREFIX)
    ),
  );
  const records = planRecords(release, live, own.has(fieldPath("annotations", PRUNE_ANNOTATION)));
  const { labels, annotations: requested = {} } = release.spec.createNamespace ?? {};
  const { [CREATED_BY]: _creator, [POLICY]: _policy, ...annotations } = requested;
  const plan: NamespacePlan = {
    metadata: {
      labels: { ...labels },
      annotations: { ...annotations, ...records },
    },
    conflicts: [],
    needsWrite: !live,
  };
  for (const section of ["labels", "annotations"] as const) {
    const desired = plan.metadata[section];
    const current = live?.metadata[section] ?? {};
    for (const key of Object.keys({ ...current, ...desired })) {
      const isOwn = own.has(fieldPath(section, key));
      const isShared = peers.has(fieldPath(section, key));
      if (desired[key] !== undefined && desired[key] !== current[key] && isShared) {
        plan.conflicts.push(`${section}[${key}]`);
        delete desired[key];
      }
      // Co-owning a shared key preserves it when the other Release drops it.
      plan.needsWrite ||= desired[key] === undefined
        ? isOwn
        : desired[key] !== current[key] || isShared && !isOwn && key !== PRUNE_ANNOTATION;
    }
  }
  return plan;
}
