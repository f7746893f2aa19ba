/** Plans the writes of `convoy cluster add`, so that all of them can be checked before the first one is sent. @module */
import {
  apiVersionOf,
  ignoreNotFound,
  keyOf,
  type KubeClient,
  type KubeObject,
  type ObjectMeta,
  type Resource,
} from "../../shared/kube/client/mod.ts";
import { equalJson } from "../../shared/base/json/mod.ts";
import { mergePatch } from "../../shared/kube/patch/mod.ts";

/** The namespace and name of the Cluster on the hub. */
export interface ClusterKey {
  namespace: string;
  name: string;
}

export interface Change {
  /** The result in kubectl's style, such as `Secret default/prod created`. */
  summary: string;
  /** Whether it changes an existing object. */
  isUpdate?: boolean;
  send(dryRun: boolean): Promise<unknown>;
}

export type DesiredObject = { metadata: ObjectMeta; [field: string]: unknown };

/** Returns the labels of the objects that the command creates for a Cluster. */
export function ownerLabels({ namespace, name }: ClusterKey): Record<string, string> {
  return { "convoy.kumodo.io/cluster": name, "convoy.kumodo.io/cluster-namespace": namespace };
}

export function hasOwnerLabels({ metadata }: KubeObject, key: ClusterKey): boolean {
  return Object.entries(ownerLabels(key)).every(([name, value]) => metadata.labels?.[name] === value);
}

/** Reads an object if it exists. @throws Error if it lacks the owner labels in `metadata` */
export async function getOwned<T extends KubeObject>(
  client: KubeClient,
  resource: Resource,
  metadata: ObjectMeta,
): Promise<T | undefined> {
  const live = await ignoreNotFound(client.get<T>(resource, metadata));
  if (live && Object.entries(metadata.labels ?? {}).some(([key, value]) => live.metadata.labels?.[key] !== value)) {
    throw new Error(`${resource.kind} ${keyOf(live)} exists and was not created by this command; use another --name`);
  }
  return live;
}

/** Plans to create an object, or to update `live` while preserving its other fields. */
export function planWrite(client: KubeClient, resource: Resource, desired: DesiredObject, live?: KubeObject): Change {
  const { kind } = resource;
  const subject = `${kind} ${keyOf(desired)}`;
  if (!live) {
    const object = { apiVersion: apiVersionOf(resource), kind, ...desired };
    return { summary: `${subject} created`, send: (dryRun) => client.create(resource, object, { dryRun }) };
  }
  if (equalJson(mergePatch(structuredClone(live) as never, desired as never), live)) {
    return { summary: `${subject} unchanged`, send: () => Promise.resolve() };
  }
  // The UID makes the patch fail if the object was replaced after it was checked.
  const body = { ...desired, metadata: { ...desired.metadata, uid: live.metadata.uid } };
  return {
    summary: `${subject} configured`,
    isUpdate: true,
    send: (dryRun) => client.patch(resource, live.metadata, { type: "merge", body }, { dryRun }),
  };
}

export function planDelete(client: KubeClient, resource: Resource, live: KubeObject): Change {
  const preconditions = { uid: live.metadata.uid! };
  return {
    summary: `${resource.kind} ${keyOf(live)} deleted`,
    send: (dryRun) => ignoreNotFound(client.delete(resource, live.metadata, { dryRun, preconditions })),
  };
}
