/** Watches a target cluster directly, and reports each change of an application's object. @module */
import { CONFIG_MAPS, SECRETS } from "../../../../shared/api/mod.ts";
import type { Clock } from "../../../../shared/base/runtime/mod.ts";
import type { KubeClient, KubeObject, Resource } from "../../../../shared/kube/client/mod.ts";
import { WIDGETS } from "./fixtures.ts";
import type { Snapshot } from "./release.ts";

export const DEPLOYMENTS = {
  group: "apps",
  version: "v1",
  plural: "deployments",
  kind: "Deployment",
  namespaced: true,
};
export const JOBS = { group: "batch", version: "v1", plural: "jobs", kind: "Job", namespaced: true };
/** The value with which another client overwrites a field of the ConfigMap, or the tag of the image. */
export const DRIFTED = "drifted";

/** The fields that the oracle reads, of all kinds together. */
interface LiveObject extends KubeObject {
  data: Record<string, string>;
  spec: {
    replicas: number;
    template: {
      metadata: { annotations: { own: string; "convoy.kumodo.io/config-digest"?: string } };
      spec: { containers: { image: string; env?: { value: string }[] }[] };
    };
    url: string;
    own: string;
    fails: boolean;
  };
  status?: Partial<
    Record<"observedGeneration" | "updatedReplicas" | "availableReplicas" | "replicas" | "succeeded", number>
  >;
}

export interface Change {
  cluster: string;
  namespace: string;
  app: string;
  /** The end of the object's name. */
  suffix: string;
  at: number;
  resourceVersion: number;
  /** The object in the form of `Objects`, or undefined if it was deleted. */
  fields: string | undefined;
  isHealthy: boolean;
  details: Partial<Snapshot>;
}

interface WatchScope {
  /** @default all namespaces */
  namespace?: string;
  signal: AbortSignal;
}

/** Resolves when the watch has started. */
export async function followResource<T extends KubeObject>(
  client: KubeClient,
  resource: Resource,
  scope: WatchScope,
  onEvent: (object: T, isDeleted: boolean) => void,
): Promise<void> {
  const events = await client.watch<T>(resource, scope);
  (async () => {
    for await (const { type, object } of events) {
      if (type === "ADDED" || type === "MODIFIED" || type === "DELETED") onEvent(object, type === "DELETED");
    }
  })().catch((error) => {
    if (!scope.signal.aborted) throw error;
  });
}

/** Also acts as the operator of Widgets, which quotes their URL when it fails. */
export async function watchCluster(
  cluster: string,
  client: KubeClient,
  { clock, ...scope }: WatchScope & { clock: Clock },
  onChange: (change: Change) => void,
): Promise<void> {
  const follow = (resource: Resource): Promise<void> =>
    followResource<LiveObject>(client, resource, scope, (object, isDeleted) => {
      const { name, namespace = "" } = object.metadata;
      const [, app, suffix] = /^(\w+)-(config|web|extra|secret|widget|lamp|migrate)$/.exec(name) ??
        /^(\w+-input)-(\w{10})$/.exec(name) ?? [];
      if (!app || !suffix) return;
      const resourceVersion = Number(object.metadata.resourceVersion);
      const state = isDeleted ? { fields: undefined, isHealthy: true, details: {} } : describe(suffix, object);
      onChange({ cluster, namespace, app, suffix, at: clock.monotonic(), resourceVersion, ...state });
      if (resource === WIDGETS && !isDeleted) operateWidget(client, object);
    });
  await Promise.all([CONFIG_MAPS, SECRETS, DEPLOYMENTS, JOBS, WIDGETS].map(follow));
}

function describe(
  suffix: string,
  { metadata, data, spec, status = {} }: LiveObject,
): Pick<Change, "fields" | "isHealthy" | "details"> {
  const isObserved = status.observedGeneration === metadata.generation;
  if (suffix === "config") {
    const fields = [data["own"], data["lib"], data["option"], data["setting"]].join(" ");
    const details = { configPatch: data["hotfix"], isDrifted: data["own"] === DRIFTED, isEdited: "edited" in data };
    return { fields, isHealthy: true, details };
  }
  // The suffix of a generated ConfigMap is its hash.
  if (metadata.name.includes("-input-")) return { fields: data["setting"], isHealthy: true, details: {} };
  if (suffix === "extra") return { fields: data["own"], isHealthy: true, details: {} };
  if (suffix === "lamp") return { fields: spec.own, isHealthy: true, details: {} };
  if (suffix === "secret") return { fields: atob(data["password"]!), isHealthy: true, details: {} };
  if (suffix === "widget") {
    return { fields: `${spec.url} ${spec.own}`, isHealthy: isObserved && !spec.fails, details: {} };
  }
  const { annotations } = spec.template.metadata;
  const [main, ...others] = spec.template.spec.containers;
  const side = suffix === "web" ? others[0] : undefined;
  const added = others.filter((container) => container !== side);
  const fields = [main!.image, annotations.own, ...added.map(({ image }) => image)].join(" ");
  if (suffix === "migrate") return { fields, isHealthy: status.succeeded === 1, details: {} };
  const counts = [status.replicas, status.updatedReplicas, status.availableReplicas];
  const isHealthy = isObserved && counts.every((count = 0) => count === spec.replicas);
  const details = {
    isDrifted: main!.image === `web:${DRIFTED}`,
    replicas: spec.replicas,
    configDigest: annotations["convoy.kumodo.io/config-digest"],
    podAnnotations: JSON.stringify(annotations),
    imagePatch: side?.image === "side:v0" ? undefined : String(side?.image).replace("side:", ""),
    envPatch: side?.env?.[0]?.value,
  };
  return { fields, isHealthy, details };
}

function operateWidget(client: KubeClient, widget: LiveObject): void {
  const { metadata: { generation: observedGeneration }, spec, status } = widget;
  if (status?.observedGeneration === observedGeneration) return;
  const ready = spec.fails
    ? { type: "Ready", status: "False", reason: "ConnectionFailed", message: `cannot connect to ${spec.url}` }
    : { type: "Ready", status: "True", reason: "Connected", message: "" };
  const report = widget.metadata.name.endsWith("-lamp") ? { glow: "dim" } : { conditions: [ready] };
  const updated = { ...widget, status: { observedGeneration, ...report } };
  // After a conflict, the watch delivers the newer object.
  client.update(WIDGETS, updated, { subresource: "status" }).catch(() => {});
}
