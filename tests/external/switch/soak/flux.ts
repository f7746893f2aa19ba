/**
 * Sets up the soak test for Flux. A parent Kustomization applies a HelmRelease for each even-numbered application, and
 * a Kustomization for each odd-numbered one.
 * @module
 */
import { NAMESPACES } from "../../../../shared/api/mod.ts";
import { getField } from "../../../../shared/base/json_fields/mod.ts";
import type { KubeObject } from "../../../../shared/kube/client/mod.ts";
import { documents } from "../../../support/import/argocd.ts";
import { flux } from "../../../support/import/flux_repository.ts";
import { create } from "../../../support/switch/argocd.ts";
import { startFlux } from "../flux_controllers.ts";
import { startHelmStandIn } from "../flux_helm_stand_in.ts";
import { FLUX_REPOSITORIES, HELM_RELEASES, KUSTOMIZATIONS } from "../flux_resources.ts";
import { buildConfigMap, NAMESPACE, ROOT, type Tool } from "./tool.ts";

const SYSTEM = "flux-system";
const sourceRef = { kind: "GitRepository", namespace: SYSTEM, name: SYSTEM };

function buildKustomization(name: string, path = name): KubeObject {
  return flux("kustomize", "Kustomization", name, { interval: "30s", path, prune: true, sourceRef });
}

function buildSource(url: string): KubeObject {
  return flux("source", "GitRepository", SYSTEM, { url, ref: { branch: "main" }, interval: "1m" });
}

export const FLUX: Tool = {
  title: "Flux",
  from: "flux",
  count: 50,
  buildCommon: (url) => ({
    "chart/Chart.yaml": "{apiVersion: v2, name: app, version: 1.0.0}",
    "chart/templates/map.yaml": buildConfigMap("{{ .Release.Name }}", "{{ .Values.version }}"),
    "cluster/sync.yaml": documents(buildSource(url), buildKustomization(SYSTEM, "cluster"), buildKustomization("apps")),
  }),
  build({ name, isEven }, version) {
    const parent = `apps/${name}.yaml`;
    if (!isEven) {
      return { [parent]: documents(buildKustomization(name)), [`${name}/map.yaml`]: buildConfigMap(name, version) };
    }
    const spec = { chart: { spec: { chart: "chart", reconcileStrategy: "Revision", sourceRef } }, values: { version } };
    const rest = { apiVersion: "helm.toolkit.fluxcd.io/v2", metadata: { namespace: NAMESPACE } };
    return { [parent]: documents(flux("helm", "HelmRelease", name, spec, rest)) };
  },
  async start({ plane: { kubeconfig, dir }, client, repository, url }, stack) {
    stack.use(await startFlux({ client, kubeconfig }, dir));
    stack.use(await startHelmStandIn({ client, kubeconfig }, repository.folder));
    await create(client, NAMESPACES, { name: SYSTEM });
    await client.create(FLUX_REPOSITORIES, buildSource(url));
    await client.create(KUSTOMIZATIONS, buildKustomization(SYSTEM, "cluster"));
  },
  async announce({ client }) {
    const body = { metadata: { annotations: { "reconcile.fluxcd.io/requestedAt": new Date().toISOString() } } };
    await client.patch(FLUX_REPOSITORIES, sourceRef, { type: "merge", body });
  },
  locate: ({ name, isEven }) =>
    isEven
      ? { resource: HELM_RELEASES, namespace: NAMESPACE, release: `${name}.${NAMESPACE}.${ROOT}` }
      : { resource: KUSTOMIZATIONS, namespace: SYSTEM, release: `${name}.${ROOT}` },
  isActive: (object) => !getField(object, "spec", "suspend"),
  isUpdated: ({ metadata }) => metadata.annotations?.["kustomize.toolkit.fluxcd.io/reconcile"] !== "disabled",
};
