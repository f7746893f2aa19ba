description: Kustomizations apply manifests, a kustomization and a chart, which change, break and leave.
tool: Flux
commits:
  - message: Add the applications
    files:
      root/infra.yaml:
        apiVersion: kustomize.toolkit.fluxcd.io/v1
        kind: Kustomization
        metadata: { name: infra, namespace: flux-system }
        spec:
          path: infra
          prune: true
          interval: 1h
          sourceRef: { kind: GitRepository, name: flux-system }
      root/apps.yaml:
        apiVersion: kustomize.toolkit.fluxcd.io/v1
        kind: Kustomization
        metadata: { name: apps, namespace: flux-system }
        spec:
          path: apps
          prune: true
          interval: 1h
          sourceRef: { kind: GitRepository, name: flux-system }
          dependsOn: [{ name: infra }]
          postBuild: { substitute: { DOMAIN: shop.example } }
      infra/namespace.yaml: { apiVersion: v1, kind: Namespace, metadata: { name: shop } }
      apps/hosts.yaml:
        { apiVersion: v1, kind: ConfigMap, metadata: { name: hosts, namespace: shop }, data: { api: "api.${DOMAIN}" } }
      apps/cart.yaml:
        apiVersion: helm.toolkit.fluxcd.io/v2
        kind: HelmRelease
        metadata: { name: cart, namespace: shop }
        spec:
          interval: 1h
          chart: {
            spec: { chart: charts/web, sourceRef: { kind: GitRepository, name: flux-system, namespace: flux-system } },
          }
          values: { tag: v1 }
      apps/pay.yaml:
        apiVersion: kustomize.toolkit.fluxcd.io/v1
        kind: Kustomization
        metadata: { name: pay, namespace: flux-system }
        spec:
          path: pay
          prune: true
          interval: 1h
          sourceRef: { kind: GitRepository, name: flux-system }
      pay/kustomization.yaml: { namespace: shop, resources: [pay.yaml], images: [{ name: pay, newTag: v1 }] }
      pay/pay.yaml:
        apiVersion: apps/v1
        kind: Deployment
        metadata: { name: pay }
        spec:
          selector: { matchLabels: { app: pay } }
          template:
            metadata: { labels: { app: pay } }
            spec: { containers: [{ name: main, image: "pay" }] }
      charts/web/Chart.yaml: { apiVersion: v2, name: web, version: 1.0.0 }
      charts/web/templates/config.yaml: |
        apiVersion: v1
        kind: ConfigMap
        metadata:
          name: {{ .Release.Name }}
        data:
          values: {{ toJson .Values | quote }}
      charts/web/values.yaml: { tag: v0, replicas: 1 }
  - message: Update two tags
    files:
      apps/cart.yaml:
        apiVersion: helm.toolkit.fluxcd.io/v2
        kind: HelmRelease
        metadata: { name: cart, namespace: shop }
        spec:
          interval: 1h
          chart: {
            spec: { chart: charts/web, sourceRef: { kind: GitRepository, name: flux-system, namespace: flux-system } },
          }
          values: { tag: v2 }
      pay/kustomization.yaml: { namespace: shop, resources: [pay.yaml], images: [{ name: pay, newTag: v2 }] }
  - message: Break one application, and update another
    files:
      pay/kustomization.yaml: { resources: [missing.yaml] }
      apps/cart.yaml:
        apiVersion: helm.toolkit.fluxcd.io/v2
        kind: HelmRelease
        metadata: { name: cart, namespace: shop }
        spec:
          interval: 1h
          chart: {
            spec: { chart: charts/web, sourceRef: { kind: GitRepository, name: flux-system, namespace: flux-system } },
          }
          values: { tag: v3 }
  - message: Repair it, and remove the chart
    files:
      pay/kustomization.yaml: { namespace: shop, resources: [pay.yaml], images: [{ name: pay, newTag: v3 }] }
      apps/cart.yaml: null
