description: Two Kustomizations have the same Namespace, and each a chart.
tool: Flux
commits:
  - message: Add the charts
    files:
      root/metrics.yaml:
        apiVersion: kustomize.toolkit.fluxcd.io/v1
        kind: Kustomization
        metadata: { name: metrics, namespace: flux-system }
        spec:
          path: metrics
          prune: true
          interval: 1h
          sourceRef: { kind: GitRepository, name: flux-system }
      root/alerts.yaml:
        apiVersion: kustomize.toolkit.fluxcd.io/v1
        kind: Kustomization
        metadata: { name: alerts, namespace: flux-system }
        spec:
          path: alerts
          prune: true
          interval: 1h
          sourceRef: { kind: GitRepository, name: flux-system }
      metrics/namespace.yaml: { apiVersion: v1, kind: Namespace, metadata: { name: shop } }
      alerts/namespace.yaml: { apiVersion: v1, kind: Namespace, metadata: { name: shop } }
      metrics/chart.yaml:
        apiVersion: helm.toolkit.fluxcd.io/v2
        kind: HelmRelease
        metadata: { name: metrics, namespace: shop }
        spec:
          interval: 1h
          chart:
            spec: { chart: charts/web, sourceRef: { kind: GitRepository, name: flux-system, namespace: flux-system } }
          values: { tag: v1 }
      alerts/chart.yaml:
        apiVersion: helm.toolkit.fluxcd.io/v2
        kind: HelmRelease
        metadata: { name: alerts, namespace: shop }
        spec:
          interval: 1h
          chart:
            spec: { chart: charts/web, sourceRef: { kind: GitRepository, name: flux-system, namespace: flux-system } }
          values: { tag: v1 }
      charts/web/Chart.yaml: { apiVersion: v2, name: web, version: 1.0.0 }
      charts/web/templates/config.yaml: |
        apiVersion: v1
        kind: ConfigMap
        metadata:
          name: {{ .Release.Name }}
        data:
          tag: {{ .Values.tag }}
  - message: Update both tags
    files:
      metrics/chart.yaml:
        apiVersion: helm.toolkit.fluxcd.io/v2
        kind: HelmRelease
        metadata: { name: metrics, namespace: shop }
        spec:
          interval: 1h
          chart:
            spec: { chart: charts/web, sourceRef: { kind: GitRepository, name: flux-system, namespace: flux-system } }
          values: { tag: v2 }
      alerts/chart.yaml:
        apiVersion: helm.toolkit.fluxcd.io/v2
        kind: HelmRelease
        metadata: { name: alerts, namespace: shop }
        spec:
          interval: 1h
          chart:
            spec: { chart: charts/web, sourceRef: { kind: GitRepository, name: flux-system, namespace: flux-system } }
          values: { tag: v2 }
