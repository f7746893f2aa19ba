# deno-fmt-ignore-file
# Written by tests/external/switch/comparison_test.ts.
- commit: Add the applications
  applications:
    HelmRelease flux-system/cart:
      objects:
      - ConfigMap flux-system/cart
    Kustomization flux-system/pay:
      objects:
      - ConfigMap flux-system/pay
    Kustomization flux-system/root:
      objects:
      - ConfigMap flux-system/stay
      - HelmRelease flux-system/cart
      - Kustomization flux-system/pay
  cluster:
    ConfigMap flux-system/cart:
      apiVersion: v1
      data:
        tag: v1
    ConfigMap flux-system/pay:
      apiVersion: v1
      data:
        tag: v1
    ConfigMap flux-system/stay:
      apiVersion: v1
      data:
        tag: v1
    GitRepository flux-system/flux-system: {}
    HelmRelease flux-system/cart: {}
    Kustomization flux-system/pay: {}
    Kustomization flux-system/root: {}
- commit: Suspend them
  applications:
    HelmRelease flux-system/cart:
      objects:
      - ConfigMap flux-system/cart
    Kustomization flux-system/pay:
      objects:
      - ConfigMap flux-system/pay
    Kustomization flux-system/root:
      objects:
      - ConfigMap flux-system/stay
      - HelmRelease flux-system/cart
      - Kustomization flux-system/pay
  cluster:
    ConfigMap flux-system/cart:
      apiVersion: v1
      data:
        tag: v1
    ConfigMap flux-system/pay:
      apiVersion: v1
      data:
        tag: v1
    ConfigMap flux-system/stay:
      apiVersion: v1
      data:
        tag: v1
    GitRepository flux-system/flux-system: {}
    HelmRelease flux-system/cart: {}
    Kustomization flux-system/pay: {}
    Kustomization flux-system/root: {}
- commit: Remove them
  applications:
    Kustomization flux-system/root:
      objects:
      - ConfigMap flux-system/stay
  cluster:
    ConfigMap flux-system/cart:
      apiVersion: v1
      data:
        tag: v1
    ConfigMap flux-system/pay:
      apiVersion: v1
      data:
        tag: v1
    ConfigMap flux-system/stay:
      apiVersion: v1
      data:
        tag: v1
    GitRepository flux-system/flux-system: {}
    Kustomization flux-system/root: {}
