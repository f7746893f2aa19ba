# deno-fmt-ignore-file
# Written by tests/external/switch/comparison_test.ts.
- commit: Add the applications
  applications:
    Kustomization flux-system/plain:
      objects:
      - ConfigMap shop/a
      - ConfigMap shop/b-sub
      - ConfigMap shop/raw
    Kustomization flux-system/root:
      objects:
      - Kustomization flux-system/plain
      - Kustomization flux-system/web
      - Namespace shop
    Kustomization flux-system/web:
      objects:
      - Deployment shop/new-web
      - Deployment shop/new-worker
  cluster:
    ConfigMap shop/a:
      apiVersion: v1
      data:
        text: x v1  none $TAG
    ConfigMap shop/b-sub:
      apiVersion: v1
      data:
        file: b
    ConfigMap shop/raw:
      apiVersion: v1
      data:
        text: ${NONE}
      metadata:
        annotations:
          kustomize.toolkit.fluxcd.io/substitute: disabled
    Deployment shop/new-web:
      apiVersion: apps/v1
      metadata:
        labels:
          team: shop
      spec:
        selector:
          matchLabels:
            app: web
        template:
          metadata:
            labels:
              app: web
          spec:
            containers:
            - image: web:v3
              name: main
    Deployment shop/new-worker:
      apiVersion: apps/v1
      metadata:
        labels:
          team: shop
      spec:
        selector:
          matchLabels:
            app: worker
        template:
          metadata:
            labels:
              app: worker
          spec:
            containers:
            - image: web:v3
              name: main
    GitRepository flux-system/flux-system: {}
    Kustomization flux-system/plain: {}
    Kustomization flux-system/root: {}
    Kustomization flux-system/web: {}
    Namespace shop:
      apiVersion: v1
