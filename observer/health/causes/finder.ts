/** Reads a workload's Pods and Events to find out why it is unhealthy. @module */
import { getField, getItems, getNumber, getString } from "../../../shared/base/json_fields/mod.ts";
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import type { LiveObject } from "../../live/mod.ts";
import {
  describePod,
  describeRejection,
  formatPodSelector,
  matchCondition,
  PODS,
} from "../../../shared/cluster/health/mod.ts";
import {
  ifReadable,
  isKubeMessage,
  type KubeClient,
  type KubeList,
  type ListOptions,
  parseApiVersion,
  type Resource,
  type Unstructured,
} from "../../../shared/kube/client/mod.ts";
import { EVENTS } from "../../../shared/kube/controller/mod.ts";
import { formatOutdatedPod, keepsPodsRunning } from "../../../shared/api/state/mod.ts";

const CLAIMS: Resource = { ...PODS, plural: "persistentvolumeclaims", kind: "PersistentVolumeClaim" };
const REPLICA_SETS: Resource = { ...PODS, group: "apps", plural: "replicasets", kind: "ReplicaSet" };
const PAGE_SIZE = 200;
const MAX_CLAIMS = 4;

/** The annotation that numbers the ReplicaSets of the kinds that have them. */
const REVISION_ANNOTATIONS: Readonly<Record<string, string>> = {
  Deployment: "deployment.kubernetes.io/revision",
  Rollout: "rollout.argoproj.io/revision",
};

export function runsPods(object: Unstructured): object is LiveObject {
  const { group } = parseApiVersion(object.apiVersion);
  return keepsPodsRunning({ group, kind: object.kind }) || (group === "batch" && object.kind === "Job");
}

/** Reports whether a Job has failed or is about to. Its Pods may then be deleted at any time. */
export function isFailingJob(object: LiveObject): boolean {
  return object.kind === "Job" && ["FailureTarget", "Failed"].some((type) => matchCondition(object, type, "True"));
}

interface FoundCause {
  cause: string | undefined;
  /** Whether the Pod may just be starting: it runs, and only its Events show a problem, such as a failed probe. */
  isStarting?: boolean;
}

/** Searches the Pods of one workload. Each call reads at most one page of Pods and the Events of one Pod. */
export class CauseFinder {
  /** Where the search of a large workload continues: at the Pod that last had a cause, or else at the next page. */
  #position: { owner: string | undefined; pod?: string; page?: string } | undefined;

  constructor(readonly client: KubeClient, readonly namespace: string, readonly signal: AbortSignal) {}

  get hasMorePages(): boolean {
    return this.#position?.page !== undefined;
  }

  /** Returns the current cause. If there are several, prefers `previous`, so that the status does not alternate. */
  async find(workload: LiveObject, previous: string | undefined, now: number): Promise<FoundCause> {
    if (workload.kind === "Pod") return await this.#inspect(workload, now);
    const owner = await this.#findPodOwner(workload);
    const rejection = matchCondition(owner ?? workload, "ReplicaFailure", "True");
    if (rejection?.reason === "FailedCreate") return { cause: describeRejection(rejection.message) };
    if (!owner) return { cause: undefined };

    const { uid } = owner.metadata;
    const position = this.#position?.owner === uid ? this.#position : undefined;
    this.#position = undefined;
    const page = await this.#list(PODS, {
      labelSelector: formatPodSelector(owner),
      ...(position?.pod && { fieldSelector: `metadata.name=${position.pod}` }),
      ...(position?.page && { continue: position.page }),
    });
    const pods = page.items.filter((pod) => isOwnedBy(pod, owner));
    const next = page.metadata.continue;
    const suspects = selectSuspects(owner, pods);
    const causes = suspects.map((pod) => describePod(pod, [], now));
    // Without a cause in any status, inspect the Pod that has been waiting longest.
    const known = owner.kind === "Job" ? -1 : causes.findIndex((cause) => cause && previous?.startsWith(cause));
    const pod = suspects[known] ?? suspects.at(causes.findIndex(Boolean));
    const found = pod && await this.#inspect(pod, now);
    if (pod && found?.cause) {
      if (next || position) this.#position = { owner: uid, pod: pod.metadata.name };
      // The advice comes first. The poller ignores a new cause that is a prefix of the old one, so advice at the end
      // would remain after it has stopped applying.
      const advice = describeOutdatedPod(owner, pod);
      return advice ? { ...found, cause: `${advice}; ${found.cause}` } : found;
    }
    if (next) {
      this.#position = { owner: uid, page: next };
      return { cause: previous };
    }
    const rejected = lacksPods(owner) ? await this.#findRejection(owner) : undefined;
    const hadFailures = isFailingJob(owner) || getNumber(owner, "status", "failed") && suspects.length === 0;
    return { cause: rejected ?? (hadFailures ? previous : undefined) };
  }

  /** Returns the workload itself, or its newest ReplicaSet that lacks ready Pods. */
  async #findPodOwner(workload: LiveObject): Promise<LiveObject | undefined> {
    const annotation = REVISION_ANNOTATIONS[workload.kind];
    if (!annotation) return workload;
    const revision = (set: LiveObject): number => Number(set.metadata.annotations?.[annotation] ?? 0);
    const { items } = await this.#list(REPLICA_SETS, { labelSelector: formatPodSelector(workload) });
    return items.filter((set) => isOwnedBy(set, workload)).sort((a, b) => revision(b) - revision(a))
      .find((set) => (getNumber(set, "status", "readyReplicas") ?? 0) < (getNumber(set, "spec", "replicas") ?? 1));
  }

  async #inspect(pod: LiveObject, now: number): Promise<FoundCause> {
    const cause = describePod(pod, [], now);
    if (!getString(pod, "spec", "nodeName") && (!cause || isKubeMessage(cause, "NamesVolume"))) {
      const claim = await this.#findUnboundClaim(pod);
      if (claim) return { cause: `PersistentVolumeClaim ${claim} is not bound${cause ? `; ${cause}` : ""}` };
    }
    // Only Events show that a probe caused a container's exit.
    const mayBeKilled = [...getItems(pod, "spec", "initContainers"), ...getItems(pod, "spec", "containers")]
      .some((container) => container.livenessProbe || container.startupProbe);
    if (cause && !mayBeKilled) return { cause };
    const reported = describePod(pod, await this.#listEvents(pod), now);
    // A running Pod counts as starting if only its Events show a problem. Most containers fail their first probes, and
    // those failures appear only in Events. Once a probe has run out of time, the Pod's status shows the problem too.
    return { cause: reported, isStarting: !cause && reported !== undefined && hasRunningContainer(pod) };
  }

  async #findUnboundClaim(pod: LiveObject): Promise<string | undefined> {
    const { client, namespace, signal } = this;
    const names = getItems(pod, "spec", "volumes").map((v) => getString(v, "persistentVolumeClaim", "claimName"));
    for (const name of names.filter(Boolean).slice(0, MAX_CLAIMS)) {
      const claim = await ifReadable(client.get<LiveObject>(CLAIMS, { namespace, name }, { signal }));
      if (claim && getString(claim, "status", "phase") !== "Bound") return name;
    }
    return undefined;
  }

  async #findRejection(owner: LiveObject): Promise<string | undefined> {
    const last = (await this.#listEvents(owner)).find((event) => /^(Failed|Successful)Create$/.test(`${event.reason}`));
    return last?.reason === "FailedCreate" ? describeRejection(getString(last, "message")) : undefined;
  }

  /**
   * Returns an object's Events, newest first. `lastTimestamp` has only whole seconds, so ties are broken by the name,
   * which ends with a more precise timestamp.
   */
  async #listEvents({ metadata }: LiveObject): Promise<LiveObject[]> {
    const fieldSelector = `involvedObject.uid=${metadata.uid}`;
    const list = await ifReadable(this.#list(EVENTS, { fieldSelector }));
    const order = (event: LiveObject): string => getString(event, "lastTimestamp") + event.metadata.name;
    return list?.items.toSorted((a, b) => order(b).localeCompare(order(a), "en")) ?? [];
  }

  #list(resource: Resource, options: ListOptions): Promise<KubeList<LiveObject>> {
    const { client, namespace, signal } = this;
    return client.list<LiveObject>(resource, { ...options, namespace, limit: PAGE_SIZE, signal });
  }
}

/** Returns the unready Pods of the newest revision that has any, newest first. */
function selectSuspects(owner: LiveObject, pods: readonly LiveObject[]): LiveObject[] {
  const created = (pod: LiveObject): string => pod.metadata.creationTimestamp ?? "";
  const revision = (pod: LiveObject): string | undefined => pod.metadata.labels?.["controller-revision-hash"];
  const isRetrying = (pod: LiveObject): boolean =>
    owner.kind === "Job" && getItems(pod, "status", "containerStatuses").some((status) => status.restartCount);
  const unready = pods.filter((pod) =>
    getString(pod, "status", "phase") !== "Succeeded" &&
    (isFailingJob(owner) || isRetrying(pod) || !matchCondition(pod, "Ready", "True") && !pod.metadata.deletionTimestamp)
  ).sort((a, b) => created(b).localeCompare(created(a), "en"));
  // Prefer Pods that have not failed, because an evicted Pod remains after it has been replaced.
  const active = unready.filter((pod) => owner.kind === "Job" || getString(pod, "status", "phase") !== "Failed");
  const newest = active.find((pod) => revision(pod) === getString(owner, "status", "updateRevision")) ?? active[0];
  return newest ? active.filter((pod) => revision(pod) === revision(newest)) : unready;
}

/** Reports whether Pod creation may be failing, for the kinds that report this only in Events. */
function lacksPods(owner: LiveObject): boolean {
  const count = (field: string): number => getNumber(owner, "status", field) ?? 0;
  if (owner.kind === "Job") return count("active") < (getNumber(owner, "spec", "parallelism") ?? 1);
  if (owner.kind === "StatefulSet") return count("replicas") < (getNumber(owner, "spec", "replicas") ?? 1);
  return owner.kind === "DaemonSet";
}

function hasRunningContainer(pod: LiveObject): boolean {
  return ["initContainerStatuses", "containerStatuses"].flatMap((list) => getItems(pod, "status", list))
    .some((status) => getField(status, "state", "running"));
}

function isOwnedBy(object: LiveObject, owner: LiveObject): boolean {
  return object.metadata.ownerReferences?.some(({ uid }) => uid === owner.metadata.uid) ?? false;
}

/**
 * Recognizes a StatefulSet's failing Pod that only a deletion can fix. The StatefulSet controller waits for an unready Pod before
 * it replaces any, even after the template has been corrected or rolled back. See "Forced rollback" in
 * https://kubernetes.io/docs/concepts/workloads/controllers/statefulset/.
 * Returns the advice to delete a failing Pod, if its replacement would get another template.
 */
function describeOutdatedPod(owner: JsonObject, pod: JsonObject): string | undefined {
  if (owner.kind !== "StatefulSet") return undefined;
  if (getNumber(owner, "status", "observedGeneration") !== getNumber(owner, "metadata", "generation")) return undefined;
  // The controller replaces a failed or terminating Pod itself.
  if (getString(pod, "status", "phase") === "Failed" || getString(pod, "metadata", "deletionTimestamp")) {
    return undefined;
  }
  const name = getString(pod, "metadata", "name");
  const index = Number(name.split("-").at(-1)) - (getNumber(owner, "spec", "ordinals", "start") ?? 0);
  const partition = getNumber(owner, "spec", "updateStrategy", "rollingUpdate", "partition") ?? 0;
  const next = getString(owner, "status", index < partition ? "currentRevision" : "updateRevision");
  const revision = getString(pod, "metadata", "labels", "controller-revision-hash");
  if (!next || !revision || revision === next) return undefined;
  return formatOutdatedPod(name, getString(pod, "metadata", "namespace"));
}
