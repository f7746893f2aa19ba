description: A removed Kustomization with deletionPolicy Orphan leaves its chart, but prunes one that leaves its folder.
tool: Flux
commits:
  - message: Add the charts
    files:
      root/storage.yaml:
        apiVersion: kustomize.toolkit.fluxcd.io/v1
        kind: Kustomization
        metadata: { name: storage, namespace: flux-system }
        spec:
          path: storage
          prune: true
          interval: 1h
          sourceRef: { kind: GitRepository, name: flux-system }
          deletionPolicy: Orphan
      root/stay.yaml: {
        apiVersion: v1,
        kind: ConfigMap,
        metadata: { name: stay, namespace: flux-system },
        data: { tag: v1 },
      }
      storage/disks.yaml:
        apiVersion: helm.toolkit.fluxcd.io/v2
        kind: HelmRelease
        metadata: { name: disks, namespace: flux-system }
        spec:
          interval: 1h
          chart:
            spec: { chart: charts/web, sourceRef: { kind: GitRepository, name: flux-system, namespace: flux-system } }
          values: { tag: v1 }
      storage/backup.yaml:
        apiVersion: helm.toolkit.fluxcd.io/v2
        kind: HelmRelease
        metadata: { name: backup, namespace: flux-system }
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
  - message: Remove one chart
    files:
      storage/backup.yaml: null
  - message: Remove the Kustomization
    abandoned: [HelmRelease flux-system/disks]
    files:
      root/storage.yaml: null
      storage/disks.yaml: null
