/** Identifies the objects of another tool. @module */
import { isObject, type JsonObject } from "../base/json/mod.ts";
import { type ListOptions, parseApiVersion } from "../kube/client/mod.ts";

/** An object of another tool. */
export interface InputObject {
  object: JsonObject;
  /** The file and line, the folder that was built, or "cluster". */
  location: string;
  /** The absolute path of the file, if the object was read from one without a build. */
  file?: string;
  /** The object that applies or generates it, if that is known. */
  parent?: InputObject | undefined;
}

export interface GroupKind {
  group: string;
  kind: string;
  /** Limits which objects are listed in a cluster. */
  selector?: Pick<ListOptions, "labelSelector" | "fieldSelector">;
}

/** Returns `GROUP/KIND`, which identifies a kind in all its versions. */
export function getGroupKind(object: JsonObject): string {
  return `${parseApiVersion(String(object.apiVersion)).group}/${object.kind}`;
}

/** Returns the name and namespace of an object. Each is "" if it is unset. */
export function getNamespacedName({ metadata }: JsonObject): { namespace: string; name: string } {
  const { namespace, name } = isObject(metadata) ? metadata : {} as JsonObject;
  return { namespace: String(namespace ?? ""), name: String(name ?? "") };
}

/** Returns `KIND NAMESPACE/NAME`. */
export function getObjectKey(object: JsonObject): string {
  const { namespace, name } = getNamespacedName(object);
  return `${object.kind} ${namespace || "default"}/${name}`;
}

/** An Argo CD or Flux object, with that tool's rules for what it deletes. */
export interface ToolNode {
  object: JsonObject;
  /** The objects that apply or generate this one, as `KIND NAMESPACE/NAME`. The first one counts as its owner. */
  parents: readonly string[];
  /** Whether the tool deletes `child` once this object's manifests no longer include it. */
  prunes(child: JsonObject): boolean;
  /**
   * Whether deleting this object makes the tool delete `child` too. If `child` is omitted, whether it makes the tool
   * delete the resources that this object has deployed.
   */
  cascades(child?: JsonObject): boolean;
}
