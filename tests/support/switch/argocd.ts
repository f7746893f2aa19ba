/** Creates Argo CD's kinds and objects for the tests of `convoy switch`. @module */
import {
  apiVersionOf,
  type KubeClient,
  type KubeObject,
  type ObjectMeta,
  type Resource,
} from "../../../shared/kube/client/mod.ts";
import { eventually } from "../base/mod.ts";
import { targetResource } from "../../harness/system.ts";

const CRDS = targetResource(
  "apiextensions.k8s.io",
  "v1",
  "customresourcedefinitions",
  "CustomResourceDefinition",
  false,
);

export const CASCADE = "resources-finalizer.argocd.argoproj.io";
export const AUTOMATED = { prune: true, selfHeal: true };
export const LOCAL = "https://kubernetes.default.svc";

export function create(
  client: KubeClient,
  resource: Resource,
  metadata: ObjectMeta,
  fields: object = {},
): Promise<KubeObject> {
  return client.create(resource, { apiVersion: apiVersionOf(resource), kind: resource.kind, metadata, ...fields });
}

/** Creates a CRD that accepts any field. */
export async function installKind(client: KubeClient, resource: Resource, subresources: object = {}): Promise<void> {
  const { group, version, plural, kind } = resource;
  const schema = { openAPIV3Schema: { type: "object", "x-kubernetes-preserve-unknown-fields": true } };
  const versions = [{ name: version, served: true, storage: true, schema, subresources }];
  const spec = { group, scope: "Namespaced", names: { plural, kind }, versions };
  await create(client, CRDS, { name: `${plural}.${group}` }, { spec });
  await eventually(() => client.list(resource).catch(() => undefined), { timeout: 60_000, on: `the kind ${kind}` });
}
