description: A Kustomization without prune is renamed, and an object moves to another one.
tool: Flux
commits:
  - message: Add the applications
    files:
      root/web.yaml:
        apiVersion: kustomize.toolkit.fluxcd.io/v1
        kind: Kustomization
        metadata: { name: web, namespace: flux-system }
        spec:
          path: web
          prune: false
          interval: 1h
          sourceRef: { kind: GitRepository, name: flux-system }
      root/pay.yaml:
        apiVersion: kustomize.toolkit.fluxcd.io/v1
        kind: Kustomization
        metadata: { name: pay, namespace: flux-system }
        spec:
          path: pay
          prune: true
          interval: 1h
          sourceRef: { kind: GitRepository, name: flux-system }
      web/config.yaml: {
        apiVersion: v1,
        kind: ConfigMap,
        metadata: { name: web, namespace: flux-system },
        data: { tag: v1 },
      }
      web/hosts.yaml: {
        apiVersion: v1,
        kind: ConfigMap,
        metadata: { name: hosts, namespace: flux-system },
        data: { tag: v1 },
      }
      pay/config.yaml: {
        apiVersion: v1,
        kind: ConfigMap,
        metadata: { name: pay, namespace: flux-system },
        data: { tag: v1 },
      }
  - message: Rename it
    files:
      root/web.yaml:
        apiVersion: kustomize.toolkit.fluxcd.io/v1
        kind: Kustomization
        metadata: { name: shop, namespace: flux-system }
        spec:
          path: web
          prune: false
          interval: 1h
          sourceRef: { kind: GitRepository, name: flux-system }
  - message: Move an object
    files:
      web/hosts.yaml: null
      pay/hosts.yaml: {
        apiVersion: v1,
        kind: ConfigMap,
        metadata: { name: hosts, namespace: flux-system },
        data: { tag: v2 },
      }
      web/config.yaml: {
        apiVersion: v1,
        kind: ConfigMap,
        metadata: { name: web, namespace: flux-system },
        data: { tag: v2 },
      }
