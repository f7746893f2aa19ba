/** Keeps namespaces that have no Grant for a source from making its controller fetch anything. @module */
import { checkSourceGrant, createGrantLister, type Grant, GRANTS, watchGrants } from "../../../shared/api/mod.ts";
import { type Informer, keyOf, type KubeObject, type Resource } from "../../../shared/kube/client/mod.ts";
import type { Enqueue } from "../../../shared/kube/controller/mod.ts";
import type { RoleContext } from "../../../shared/role/mod.ts";

/** Whether a Release or ReleaseSet may use the source with this `namespace/name`. */
export type MayUseSource = (user: KubeObject, key: string) => boolean;

export interface SourceGrants {
  informer: Informer<Grant>;
  mayUse: MayUseSource;
  /** Enqueues the sources of a namespace when one of its Grants for this kind changes. Returns a remover. */
  watch(enqueue: Enqueue): () => void;
}

export function followSourceGrants({ informers }: Pick<RoleContext, "informers">, resource: Resource): SourceGrants {
  const informer = informers.for<Grant>(GRANTS);
  const sources = informers.for(resource);
  const listGrants = createGrantLister(informer);
  return {
    informer,
    mayUse({ metadata }, key) {
      const [namespace = "", name = ""] = key.split("/");
      return !checkSourceGrant(listGrants, metadata.namespace ?? "", { resource, namespace, name }, sources.get(key));
    },
    watch: (enqueue) =>
      watchGrants(informer, ({ metadata: { namespace }, spec }) => {
        if (!spec.sources?.some(({ kind }) => kind === resource.kind)) return;
        for (const source of sources.list()) if (source.metadata.namespace === namespace) enqueue.add(keyOf(source));
      }),
  };
}
