/** Determines whether an application is already installed on the target cluster, by any tool. @module */
import { checkOwnership } from "../../../cluster/apply/mod.ts";
import type { Unstructured } from "../../../kube/client/mod.ts";
import { isHook, selectManagedObjects } from "../annotations/hooks.ts";
import { requireRead, type TargetReader } from "./target_reader.ts";
import type { InstallState } from "./install_state.ts";
import { Buffer } from "node:buffer";
import { gunzipSync } from "node:zlib";
import { type LocatedObject, parseManifests } from "../common/documents.ts";
import type { JsonObject } from "../../../base/json/mod.ts";

/** Limits the requests of a first rollout. Workloads are checked first. */
const MAX_PROBES = 12;
const WORKLOADS: ReadonlySet<string> = new Set(["Deployment", "StatefulSet", "DaemonSet", "CronJob"]);
/** Kinds that commonly exist before an install or remain after an uninstall. */
const PERSISTENT_KINDS: ReadonlySet<string> = new Set([
  "Namespace",
  "CustomResourceDefinition",
  "PersistentVolume",
  "PersistentVolumeClaim",
]);

interface ApplicationQuery {
  releaseName: string;
  namespace: string;
  state: InstallState;
  /** Renders the application's objects. Not called if Helm's release record is sufficient. */
  objects(): Promise<readonly Unstructured[]>;
}

const MAX_RECORD_BYTES = 64 * 2 ** 20;

export interface Installation {
  /** The number of the newest Helm revision, whatever its status. It is 1 if no Helm release record was found. */
  revision: number;
  /** Helm's record of that revision, if it can be read. */
  record?: JsonObject | undefined;
}

interface HelmRecord extends Installation {
  /** The manifests of the last deployed revision. Undefined if none was deployed, empty if the record is unreadable. */
  deployed: Unstructured[] | undefined;
}

/**
 * Finds an existing installation of the application on the cluster, or returns undefined if there is none.
 *
 * Helm's release Secret remains if Convoy takes over an application and later uninstalls it. So this function also
 * checks that some of the application's objects exist.
 *
 * @throws RenderError if the cluster cannot be read
 */
export async function findInstallation(
  reader: TargetReader,
  query: ApplicationQuery,
): Promise<Installation | undefined> {
  const { releaseName, namespace, state } = query;
  const select = (objects: readonly Unstructured[]) =>
    withoutSecrets(state === "Moved" ? selectMovingProbes(objects, namespace) : selectProbes(objects))
      .slice(0, MAX_PROBES);
  const { storageNamespace = namespace } = reader.release.spec.convertedFrom ?? {};
  const record = await readHelmRecord(reader, storageNamespace, releaseName);
  if (record?.deployed && (await readExisting(reader, select(record.deployed))).length > 0) {
    return record;
  }
  const probes = select(await query.objects());
  const existing = await readExisting(reader, probes);
  if (record?.deployed && (probes.length === 0 || existing.length > 0)) return record;
  // In the other states, an interrupted install may have left the Release's own objects.
  const countsOwnObjects = state === "ClusterReplaced" || state === "Moved" || state === "Installed";
  const live = existing.filter((object) => countsOwnObjects || checkOwnership(object, reader.release) !== "own");
  const provesInstallation = (object: Unstructured): boolean => {
    const owner = checkOwnership(object, reader.release);
    if (isWorkload(object)) return true;
    // A single ConfigMap that moves here from another Release is not the application.
    if (owner === "other") return !probes.some(isWorkload);
    return owner !== "none" || isTracked(object, releaseName, namespace);
  };
  if (live.length === 0 || (live.length < probes.length && !live.some(provesInstallation))) return undefined;
  // By default Flux stores the record in the namespace of the HelmRelease.
  const storage = live.map(({ metadata }) => metadata.labels?.["helm.toolkit.fluxcd.io/namespace"]).find(Boolean);
  return record ?? (storage ? await readHelmRecord(reader, storage, releaseName) : undefined) ?? { revision: 1 };
}

/** Selects the objects that exist only while the application is installed. */
function selectProbes(objects: readonly Unstructured[]): Unstructured[] {
  const id = ({ kind, metadata }: Unstructured) => `${kind}/${metadata.name}`;
  const hooks = new Set(objects.filter(isHook).map(id));
  const probes = selectManagedObjects(objects).filter((object) => !survivesUninstall(object) && !hooks.has(id(object)));
  return probes.sort((a, b) => Number(isWorkload(b)) - Number(isWorkload(a)));
}

/**
 * Removes the Secrets from `probes` if the list includes a workload. Probes are objects whose existence proves that the
 * application is installed. A Secret is no such proof, because an uninstall can leave it behind together with the
 * workload's PersistentVolumeClaim.
 */
function withoutSecrets(probes: Unstructured[]): Unstructured[] {
  return probes.some(isWorkload) ? probes.filter(({ kind }) => kind !== "Secret") : probes;
}

/** Omits what an installation may share with the one that it replaces, such as a ClusterRole or a Role in kube-system. */
function selectMovingProbes(objects: readonly Unstructured[], namespace: string): Unstructured[] {
  const probes = selectProbes(objects);
  const main = probes.some(isWorkload) ? probes.filter(isWorkload) : probes;
  const namespaced = main.filter(({ metadata }) => metadata.namespace);
  const local = main.filter(({ metadata }) => metadata.namespace === namespace);
  return [local, namespaced].find(({ length }) => length > 0) ?? main;
}

/** Whether both Renders have namespaced objects, but none in the same namespace. */
export function haveOtherNamespaces(a: readonly Unstructured[], b: readonly Unstructured[]): boolean {
  const [from, to] = [a, b].map((all) =>
    new Set(selectProbes(all).flatMap(({ metadata }) => metadata.namespace ?? []))
  );
  return from!.size > 0 && to!.size > 0 && from!.isDisjointFrom(to!);
}

async function readExisting(reader: TargetReader, probes: readonly Unstructured[]): Promise<Unstructured[]> {
  const existing: Unstructured[] = [];
  for (const probe of probes) {
    const operation = `check whether ${probe.kind} "${probe.metadata.name}" is already installed`;
    const live = requireRead(await reader.readLive(probe, { isProbe: true }), operation);
    if (!live || live.metadata.deletionTimestamp || survivesUninstall(live)) continue;
    existing.push(live);
    // An existing workload proves that the application is installed.
    if (isWorkload(live)) break;
  }
  return existing;
}

function isWorkload({ kind }: Unstructured): boolean {
  return WORKLOADS.has(kind);
}

/** A workload counts even if it was kept on purpose: the application is still running. */
function survivesUninstall(object: Unstructured): boolean {
  const { annotations } = object.metadata;
  const hasKeepMarker = annotations?.["helm.sh/resource-policy"] === "keep" ||
    annotations?.["convoy.kumodo.io/prune"] === "Disabled";
  return PERSISTENT_KINDS.has(object.kind) || (hasKeepMarker && !isWorkload(object));
}

/** Whether Helm, Flux or Argo CD deployed the object as part of this application. */
function isTracked({ metadata }: Unstructured, releaseName: string, namespace: string): boolean {
  const { labels = {}, annotations = {} } = metadata;
  if (annotations["meta.helm.sh/release-name"] !== undefined) {
    return annotations["meta.helm.sh/release-name"] === releaseName &&
      annotations["meta.helm.sh/release-namespace"] === namespace;
  }
  // Argo CD's application name need not be the release name. A cluster-scoped object may belong to another instance.
  return metadata.namespace !== undefined &&
    (annotations["argocd.argoproj.io/tracking-id"] !== undefined ||
      labels["argocd.argoproj.io/instance"] !== undefined ||
      labels["app.kubernetes.io/instance"] === releaseName);
}

/**
 * Reads the release records that Helm and Flux store in Secrets on the target cluster.
 * Returns undefined if there is no record, the release was uninstalled, or the Release may not list Secrets.
 * @throws RenderError if the request fails for another reason
 */
async function readHelmRecord(
  reader: TargetReader,
  namespace: string,
  releaseName: string,
): Promise<HelmRecord | undefined> {
  const records = await listHelmRecords(reader, namespace, releaseName);
  if (!records[0] || records[0].status === "uninstalled") return undefined;
  const deployed = records.find(({ status }) => status === "deployed" || status === "superseded");
  const record = decodeRelease(records[0].secret);
  return {
    revision: records[0].revision,
    record,
    deployed: deployed &&
      parseHelmManifests((deployed === records[0] ? record : decodeRelease(deployed.secret))?.manifest),
  };
}

/**
 * Returns the content of Helm's newest release record, whatever its status. Returns undefined if there is no record,
 * access is denied, or the newest record is corrupt.
 * @throws RenderError if the request fails for a reason other than a missing permission
 */
export async function readNewestHelmRelease(
  reader: TargetReader,
  namespace: string,
  releaseName: string,
): Promise<JsonObject | undefined> {
  const [newest] = await listHelmRecords(reader, namespace, releaseName);
  return newest && decodeRelease(newest.secret);
}

/** Lists the Secrets that hold Helm's records of a release, newest first. The list is empty if access is denied. */
async function listHelmRecords(
  reader: TargetReader,
  namespace: string,
  releaseName: string,
): Promise<{ secret: Unstructured; revision: number; status: string | undefined }[]> {
  // Helm rejects longer names, and they may not be valid in a label selector.
  if (releaseName.length > 53) return [];
  const labelSelector = `owner=helm,name=${releaseName}`;
  const result = await reader.read({ apiVersion: "v1", kind: "Secret", namespace, name: "", labelSelector });
  if (result.state === "Failed" && result.isForbidden) return [];
  const list = requireRead(result, `list Helm's release records in namespace "${namespace}"`);
  return ((list?.items ?? []) as unknown as Unstructured[])
    .map((secret) => ({
      secret,
      revision: Number(secret.metadata.labels?.version),
      status: secret.metadata.labels?.status,
    }))
    .filter(({ revision }) => Number.isInteger(revision) && revision > 0)
    .sort((a, b) => b.revision - a.revision);
}

/** Helm stores gzipped JSON as base64, which the Secret encodes once more. */
function decodeRelease({ data }: Unstructured): JsonObject | undefined {
  try {
    const packed = Buffer.from(atob((data as { release: string }).release), "base64");
    return JSON.parse(gunzipSync(packed, { maxOutputLength: MAX_RECORD_BYTES }).toString("utf8"));
  } catch {
    return undefined;
  }
}

/** Parses the `manifest` field of a Helm release record into objects. It skips invalid documents. */
export function parseHelmManifests(manifest: unknown): Unstructured[] {
  const located: LocatedObject[] = [];
  parseManifests("", String(manifest ?? ""), located, [], { notes: [] });
  return located.map(({ object }) => object);
}
