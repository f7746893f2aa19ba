/** A small repository in the style of each tool, with the applications `cart` and `pay`. @module */
import { application, documents, REPO_URL } from "../import/argocd.ts";
import { flux, GIT, helmRelease, kustomization } from "../import/flux_repository.ts";
import type { Followed } from "./root.ts";

/** A chart whose ConfigMap has the release's name, and the value `tag` as its version. */
const CHART = {
  "charts/app/Chart.yaml": "{apiVersion: v2, name: app, version: 1.0.0}",
  "charts/app/templates/app.yaml": [
    "apiVersion: v1",
    "kind: ConfigMap",
    "metadata: {name: {{ .Release.Name }}}",
    "data: {version: {{ .Values.tag | quote }}}",
  ].join("\n"),
};

/** The chart `root` generates an Application for each file in `root/tags/`. */
export const ARGO_REPOSITORY: Followed = {
  tool: "ArgoCD",
  url: REPO_URL,
  objects: [application("root", {}, {
    destination: { name: "in-cluster", namespace: "argocd" },
    syncPolicy: { automated: { prune: true } },
  })],
  files: {
    ...CHART,
    "root/Chart.yaml": "{apiVersion: v2, name: root, version: 1.0.0}",
    "root/tags/cart": "1",
    "root/tags/pay": "1",
    "root/templates/applications.yaml": `{{- range $path, $_ := .Files.Glob "tags/*" }}
---
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata:
  name: {{ base $path }}
  finalizers: [resources-finalizer.argocd.argoproj.io]
spec:
  project: default
  destination: {server: "https://kubernetes.default.svc", namespace: default}
  syncPolicy: {automated: {prune: true, selfHeal: true}}
  source:
    repoURL: ${REPO_URL}
    path: charts/app
    helm: {valuesObject: {tag: {{ $.Files.Get $path | quote }}}}
{{- end }}`,
  },
};

const SOURCE = flux("source", "GitRepository", "git", { url: GIT.spec.url, ref: { branch: "main" } });
const SYNC = kustomization("flux-system", { path: "./clusters/prod" });

export function fluxChart(name: string, tag: string, spec: object = {}): string {
  const sourceRef = { kind: "GitRepository", name: "git", namespace: "flux-system" };
  const chart = { spec: { chart: "charts/app", reconcileStrategy: "Revision", sourceRef } };
  return documents(helmRelease(name, { chart, values: { tag }, ...spec }, { metadata: { namespace: "default" } }));
}

/** `flux-system` applies the Kustomization `apps`, which applies one for each application's HelmRelease. */
export const FLUX_REPOSITORY: Followed = {
  tool: "Flux",
  url: GIT.spec.url,
  objects: [SOURCE, SYNC],
  files: {
    ...CHART,
    "clusters/prod/flux-system.yaml": documents(SOURCE, SYNC),
    "clusters/prod/apps.yaml": documents(kustomization("apps")),
    "apps/kustomization.yaml": "resources: [cart.yaml, pay.yaml]",
    "apps/cart.yaml": documents(kustomization("cart")),
    "apps/pay.yaml": documents(kustomization("pay", { dependsOn: [{ name: "cart" }] })),
    "cart/release.yaml": fluxChart("cart", "1"),
    "cart/settings.yaml": "{apiVersion: v1, kind: ConfigMap, metadata: {name: settings, namespace: default}}",
    "pay/release.yaml": fluxChart("pay", "1"),
  },
};
