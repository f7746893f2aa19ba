description: A Kustomization that leaves a parent without prune keeps its chart.
tool: Flux
commits:
  - message: Add the chart
    files:
      root/platform.yaml:
        apiVersion: kustomize.toolkit.fluxcd.io/v1
        kind: Kustomization
        metadata: { name: platform, namespace: flux-system }
        spec:
          path: platform
          prune: false
          interval: 1h
          sourceRef: { kind: GitRepository, name: flux-system }
      platform/stay.yaml: {
        apiVersion: v1,
        kind: ConfigMap,
        metadata: { name: stay, namespace: flux-system },
        data: { tag: v1 },
      }
      platform/dns.yaml:
        apiVersion: kustomize.toolkit.fluxcd.io/v1
        kind: Kustomization
        metadata: { name: dns, namespace: flux-system }
        spec:
          path: dns
          prune: true
          interval: 1h
          sourceRef: { kind: GitRepository, name: flux-system }
      dns/dns.yaml:
        apiVersion: helm.toolkit.fluxcd.io/v2
        kind: HelmRelease
        metadata: { name: dns, namespace: flux-system }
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
  - message: Remove the Kustomization and its folder
    abandoned: [Kustomization flux-system/dns, HelmRelease flux-system/dns]
    files:
      platform/dns.yaml: null
      dns/dns.yaml: null
