/** Flux's resources, for tests on real and simulated clusters. @module */
import type { KubeClient, Resource, Unstructured } from "../../../shared/kube/client/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { targetResource } from "../../harness/system.ts";

export const KUSTOMIZATIONS = targetResource("kustomize.toolkit.fluxcd.io", "v1", "kustomizations", "Kustomization");
export const HELM_RELEASES = targetResource("helm.toolkit.fluxcd.io", "v2", "helmreleases", "HelmRelease");
export const FLUX_REPOSITORIES = targetResource("source.toolkit.fluxcd.io", "v1", "gitrepositories", "GitRepository");
const CRDS = targetResource(
  "apiextensions.k8s.io",
  "v1",
  "customresourcedefinitions",
  "CustomResourceDefinition",
  false,
);

export function minimalCrd({ group, version, plural, kind }: Resource): Unstructured {
  const schema = { openAPIV3Schema: { type: "object", "x-kubernetes-preserve-unknown-fields": true } };
  return {
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata: { name: `${plural}.${group}` },
    spec: {
      group,
      names: { plural, kind },
      scope: "Namespaced",
      versions: [{ name: version, served: true, storage: true, schema, subresources: { status: {} } }],
    },
  };
}

export async function installCrds(client: KubeClient, crds: Unstructured[]): Promise<void> {
  for (const crd of crds) {
    await client.apply(CRDS, crd, { fieldManager: "test" });
    const isEstablished = async () =>
      JSON.stringify(await client.get(CRDS, crd.metadata)).includes("InitialNamesAccepted");
    await eventually(isEstablished, { on: crd.metadata.name, timeout: 60_000, every: 50 });
  }
}
