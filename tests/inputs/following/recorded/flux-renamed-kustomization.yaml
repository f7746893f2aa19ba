# deno-fmt-ignore-file
# Written by tests/external/switch/comparison_test.ts.
- commit: Add the applications
  applications:
    Kustomization flux-system/pay:
      objects:
      - ConfigMap flux-system/pay
    Kustomization flux-system/root:
      objects:
      - Kustomization flux-system/pay
      - Kustomization flux-system/web
    Kustomization flux-system/web:
      objects:
      - ConfigMap flux-system/hosts
      - ConfigMap flux-system/web
  cluster:
    ConfigMap flux-system/hosts:
      apiVersion: v1
      data:
        tag: v1
    ConfigMap flux-system/pay:
      apiVersion: v1
      data:
        tag: v1
    ConfigMap flux-system/web:
      apiVersion: v1
      data:
        tag: v1
    GitRepository flux-system/flux-system: {}
    Kustomization flux-system/pay: {}
    Kustomization flux-system/root: {}
    Kustomization flux-system/web: {}
- commit: Rename it
  applications:
    Kustomization flux-system/pay:
      objects:
      - ConfigMap flux-system/pay
    Kustomization flux-system/root:
      objects:
      - Kustomization flux-system/pay
      - Kustomization flux-system/shop
    Kustomization flux-system/shop:
      objects:
      - ConfigMap flux-system/hosts
      - ConfigMap flux-system/web
  cluster:
    ConfigMap flux-system/hosts:
      apiVersion: v1
      data:
        tag: v1
    ConfigMap flux-system/pay:
      apiVersion: v1
      data:
        tag: v1
    ConfigMap flux-system/web:
      apiVersion: v1
      data:
        tag: v1
    GitRepository flux-system/flux-system: {}
    Kustomization flux-system/pay: {}
    Kustomization flux-system/root: {}
    Kustomization flux-system/shop: {}
- commit: Move an object
  applications:
    Kustomization flux-system/pay:
      objects:
      - ConfigMap flux-system/hosts
      - ConfigMap flux-system/pay
    Kustomization flux-system/root:
      objects:
      - Kustomization flux-system/pay
      - Kustomization flux-system/shop
    Kustomization flux-system/shop:
      objects:
      - ConfigMap flux-system/web
  cluster:
    ConfigMap flux-system/hosts:
      apiVersion: v1
      data:
        tag: v2
    ConfigMap flux-system/pay:
      apiVersion: v1
      data:
        tag: v1
    ConfigMap flux-system/web:
      apiVersion: v1
      data:
        tag: v2
    GitRepository flux-system/flux-system: {}
    Kustomization flux-system/pay: {}
    Kustomization flux-system/root: {}
    Kustomization flux-system/shop: {}
