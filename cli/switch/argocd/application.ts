/** The fields of Argo CD's objects that a switch reads and writes. @module */
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import type { KubeClient, KubeObject, Resource } from "../../../shared/kube/client/mod.ts";
import { type EntryKey, entryKey } from "../../../shared/status/inventory/mod.ts";
import { readArgoDestination, STOPPED_DESTINATION } from "../../../shared/convert/argocd/destination.ts";
import { SKIP_RECONCILE } from "../../../shared/convert/argocd/stop_fields.ts";
import { readRecord, SWITCH_MANAGER } from "../record.ts";

const API = { group: "argoproj.io", version: "v1alpha1", namespaced: true };
export const APPLICATIONS: Resource = { ...API, plural: "applications", kind: "Application" };
export const APPLICATION_SETS: Resource = { ...API, plural: "applicationsets", kind: "ApplicationSet" };

export { SKIP_RECONCILE };
export const SYNC_OPTIONS = "argocd.argoproj.io/sync-options";
/** The controller removes this annotation when it has compared the Application. */
export const REFRESH = "argocd.argoproj.io/refresh";

interface Source {
  repoURL?: string;
  path?: string;
  chart?: string;
}

type Automated = { enabled?: boolean; prune?: boolean; selfHeal?: boolean };
type Revisions = { revision?: string; revisions?: string[] };

export interface IgnoreRule {
  group?: string;
  kind?: string;
  namespace?: string;
  name?: string;
  jsonPointers?: string[];
  jqPathExpressions?: string[];
}

export interface Application extends KubeObject {
  spec: {
    source?: Source;
    sources?: Source[];
    destination?: { server?: string; name?: string };
    syncPolicy?: { automated?: Automated | null; syncOptions?: string[] };
    ignoreDifferences?: IgnoreRule[];
  };
  operation?: JsonObject;
  status?: {
    controllerNamespace?: string;
    reconciledAt?: string;
    conditions?: { type: string; message?: string }[];
    sync?: Revisions & { status?: string };
    health?: { status?: string };
    operationState?: {
      phase?: string;
      message?: string;
      startedAt?: string;
      finishedAt?: string;
      operation?: { sync?: { resources?: unknown[] } };
      syncResult?: Revisions & { source?: Source; sources?: Source[]; resources?: ManagedResource[] };
    };
    resources?: ManagedResource[];
  };
}

export interface ManagedResource {
  group?: string;
  kind: string;
  namespace?: string;
  name: string;
  status?: string;
  hook?: boolean;
  syncWave?: number;
  requiresPruning?: boolean;
}

export interface ApplicationSet extends KubeObject {
  spec: {
    preservedFields?: { annotations?: string[] };
    ignoreApplicationDifferences?: IgnoreRule[];
    strategy?: { type?: string };
    generators?: object[];
  };
  status?: { conditions?: { type: string; status: string; message?: string }[] };
}

/** The settings that a switch has removed. */
export interface Restore {
  automated?: Automated | undefined;
  finalizers: string[];
  /** Whether the user had already set `SKIP_RECONCILE`. */
  wasSkipped?: boolean;
}

export function listResources({ status }: Application): (ManagedResource & EntryKey)[] {
  return (status?.resources ?? []).filter(({ hook }) => !hook).map((entry) => ({ ...entry, ...entryKey(entry) }));
}

export function readRestore(application: Application): Restore | undefined {
  return readRecord<Restore>(application)?.restore;
}

/** Returns the settings of automated sync, if it is enabled. */
export function readAutomated({ spec }: Application): Automated | undefined {
  const automated = spec.syncPolicy?.automated;
  return automated && automated.enabled !== false ? automated : undefined;
}

/** Returns the finalizers that make a deletion cascade. */
export function listCascadeFinalizers({ metadata }: Application): string[] {
  return (metadata.finalizers ?? []).filter((name) => name.startsWith("resources-finalizer.argocd.argoproj.io"));
}

/** Returns the finalizers that neither cascade nor run a delete hook. */
export function listHarmlessFinalizers({ metadata }: Application): string[] {
  const harmful = /^(resources|pre-delete|post-delete)-finalizer\.argocd\.argoproj\.io/;
  return (metadata.finalizers ?? []).filter((name) => !harmful.test(name));
}

export function hasHarmfulFinalizers(application: Application): boolean {
  return listHarmlessFinalizers(application).length < (application.metadata.finalizers?.length ?? 0);
}

export function isSkipped({ metadata }: Application): boolean {
  return /^(1|t|true)$/i.test(metadata.annotations?.[SKIP_RECONCILE] ?? "");
}

/** Returns the field of the destination that the user has not set. */
export function findUnusedDestinationField({ spec }: Application): "name" | "server" {
  return readArgoDestination(spec.destination).server ? "name" : "server";
}

/** Whether a switch has made the destination invalid, so that Argo CD can neither sync nor delete anything. */
export function isDisconnected(application: Application): boolean {
  return application.spec.destination?.[findUnusedDestinationField(application)] === STOPPED_DESTINATION;
}

/**
 * Whether an Application is still at least partly stopped by `convoy switch`. Either of these shows that:
 * - it still has the invalid destination that `convoy switch` sets
 * - its automated sync is off, although it should be on
 * @param automated the automated sync settings that the Application should have once it is resumed
 */
export function hasStopLeft(application: Application, automated: Automated | undefined): boolean {
  return isDisconnected(application) || (automated !== undefined && !readAutomated(application));
}

export function isRefreshing({ metadata }: Application): boolean {
  return metadata.annotations?.[REFRESH] !== undefined;
}

/**
 * Whether a sync is queued or running. Argo CD works on a sync only while the field `operation` is set. The phase in
 * the status is unreliable, because a parent's sync can overwrite it with an old phase after the sync has ended.
 */
export function hasOperation({ operation }: Application): boolean {
  return operation !== undefined;
}

/**
 * Whether `status.reconciledAt` has failed to advance since `before`, an earlier copy of the same Application. That can
 * happen even after a refresh, because a parent Application's sync can write back an old status.
 */
export function hasOldComparison({ status }: Application, before: Application): boolean {
  return status?.reconciledAt !== undefined && status.reconciledAt <= (before.status?.reconciledAt ?? "");
}

/** Whether a switch has stopped the Application, so that it applies nothing. */
export function isStopped(application: Application): boolean {
  return readRestore(application) !== undefined && isSkipped(application) && !readAutomated(application);
}

/** Patches the Application, unless it has changed since it was read. @throws StatusError Conflict */
export function patchApplication(
  client: KubeClient,
  application: Application,
  change: {
    annotations?: Record<string, string | null>;
    finalizers?: string[];
    automated?: Automated | null | undefined;
    isDisconnected?: boolean;
  },
): Promise<Application> {
  const { metadata } = application;
  const { automated, isDisconnected: disconnects = isDisconnected(application), ...fields } = change;
  const destination = { [findUnusedDestinationField(application)]: disconnects ? STOPPED_DESTINATION : null };
  const body = {
    metadata: { resourceVersion: metadata.resourceVersion, ...fields },
    spec: {
      ...automated !== undefined && { syncPolicy: { automated } },
      ...disconnects !== isDisconnected(application) && { destination },
    },
  };
  return client.patch<Application>(APPLICATIONS, metadata, { type: "merge", body }, { fieldManager: SWITCH_MANAGER });
}
