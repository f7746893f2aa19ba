/** Installs the CRD of Argo CD's Application, for tests that imitate Argo CD. @module */
import type { KubeClient, KubeObject, Resource } from "../../../shared/kube/client/mod.ts";

export const APPLICATIONS: Resource = {
  group: "argoproj.io",
  version: "v1alpha1",
  plural: "applications",
  kind: "Application",
  namespaced: true,
};
const CRDS: Resource = {
  group: "apiextensions.k8s.io",
  version: "v1",
  plural: "customresourcedefinitions",
  kind: "CustomResourceDefinition",
  namespaced: false,
};

export async function installApplications(client: KubeClient): Promise<void> {
  const schema = { openAPIV3Schema: { type: "object", "x-kubernetes-preserve-unknown-fields": true } };
  await client.create(CRDS, {
    apiVersion: "apiextensions.k8s.io/v1",
    kind: CRDS.kind,
    metadata: { name: "applications.argoproj.io" },
    spec: {
      group: APPLICATIONS.group,
      scope: "Namespaced",
      names: { plural: APPLICATIONS.plural, kind: APPLICATIONS.kind },
      versions: [{ name: APPLICATIONS.version, served: true, storage: true, schema }],
    },
  } as KubeObject);
}
