description: A HelmRelease and a Kustomization that are suspended and then removed leave their objects.
tool: Flux
commits:
  - message: Add the applications
    files:
      root/stay.yaml: {
        apiVersion: v1,
        kind: ConfigMap,
        metadata: { name: stay, namespace: flux-system },
        data: { tag: v1 },
      }
      root/cart.yaml:
        apiVersion: helm.toolkit.fluxcd.io/v2
        kind: HelmRelease
        metadata: { name: cart, namespace: flux-system }
        spec:
          interval: 1h
          chart:
            spec: { chart: charts/web, sourceRef: { kind: GitRepository, name: flux-system, namespace: flux-system } }
          values: { tag: v1 }
      root/pay.yaml:
        apiVersion: kustomize.toolkit.fluxcd.io/v1
        kind: Kustomization
        metadata: { name: pay, namespace: flux-system }
        spec:
          path: pay
          prune: true
          interval: 1h
          sourceRef: { kind: GitRepository, name: flux-system }
      pay/config.yaml: {
        apiVersion: v1,
        kind: ConfigMap,
        metadata: { name: pay, namespace: flux-system },
        data: { tag: v1 },
      }
      charts/web/Chart.yaml: { apiVersion: v2, name: web, version: 1.0.0 }
      charts/web/templates/config.yaml: |
        apiVersion: v1
        kind: ConfigMap
        metadata:
          name: {{ .Release.Name }}
        data:
          tag: {{ .Values.tag }}
  - message: Suspend them
    files:
      root/cart.yaml:
        apiVersion: helm.toolkit.fluxcd.io/v2
        kind: HelmRelease
        metadata: { name: cart, namespace: flux-system }
        spec:
          interval: 1h
          chart:
            spec: { chart: charts/web, sourceRef: { kind: GitRepository, name: flux-system, namespace: flux-system } }
          values: { tag: v1 }
          suspend: true
      root/pay.yaml:
        apiVersion: kustomize.toolkit.fluxcd.io/v1
        kind: Kustomization
        metadata: { name: pay, namespace: flux-system }
        spec:
          path: pay
          prune: true
          interval: 1h
          sourceRef: { kind: GitRepository, name: flux-system }
          suspend: true
  - message: Remove them
    files:
      root/cart.yaml: null
      root/pay.yaml: null
      pay/config.yaml: null
