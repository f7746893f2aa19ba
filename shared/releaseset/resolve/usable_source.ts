/** Finds a source that a ReleaseSet may use. @module */
import { checkSourceGrant, type GrantLister, type ReleaseSet, type SourceRef } from "../../api/mod.ts";
import type { Informer, KubeObject } from "../../kube/client/mod.ts";

/** Returns the source if it exists, or else a message that does not reveal more than the set's namespace may know. */
export function findUsableSource<T extends KubeObject>(
  listGrants: GrantLister,
  set: ReleaseSet,
  informer: Pick<Informer<T>, "get">,
  ref: SourceRef,
): T | string {
  const source = informer.get(`${ref.namespace}/${ref.name}`);
  return checkSourceGrant(listGrants, set.metadata.namespace ?? "", ref, source) ?? source ??
    `${ref.resource.kind} ${ref.name} not found: create it or correct the template`;
}
