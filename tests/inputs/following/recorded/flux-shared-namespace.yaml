# deno-fmt-ignore-file
# Written by tests/external/switch/comparison_test.ts.
- commit: Add the charts
  applications:
    HelmRelease shop/alerts:
      objects:
      - ConfigMap shop/alerts
    HelmRelease shop/metrics:
      objects:
      - ConfigMap shop/metrics
    Kustomization flux-system/alerts:
      objects:
      - HelmRelease shop/alerts
      - Namespace shop
    Kustomization flux-system/metrics:
      objects:
      - HelmRelease shop/metrics
      - Namespace shop
    Kustomization flux-system/root:
      objects:
      - Kustomization flux-system/alerts
      - Kustomization flux-system/metrics
  cluster:
    ConfigMap shop/alerts:
      apiVersion: v1
      data:
        tag: v1
    ConfigMap shop/metrics:
      apiVersion: v1
      data:
        tag: v1
    GitRepository flux-system/flux-system: {}
    HelmRelease shop/alerts: {}
    HelmRelease shop/metrics: {}
    Kustomization flux-system/alerts: {}
    Kustomization flux-system/metrics: {}
    Kustomization flux-system/root: {}
    Namespace shop:
      apiVersion: v1
- commit: Update both tags
  applications:
    HelmRelease shop/alerts:
      objects:
      - ConfigMap shop/alerts
    HelmRelease shop/metrics:
      objects:
      - ConfigMap shop/metrics
    Kustomization flux-system/alerts:
      objects:
      - HelmRelease shop/alerts
      - Namespace shop
    Kustomization flux-system/metrics:
      objects:
      - HelmRelease shop/metrics
      - Namespace shop
    Kustomization flux-system/root:
      objects:
      - Kustomization flux-system/alerts
      - Kustomization flux-system/metrics
  cluster:
    ConfigMap shop/alerts:
      apiVersion: v1
      data:
        tag: v2
    ConfigMap shop/metrics:
      apiVersion: v1
      data:
        tag: v2
    GitRepository flux-system/flux-system: {}
    HelmRelease shop/alerts: {}
    HelmRelease shop/metrics: {}
    Kustomization flux-system/alerts: {}
    Kustomization flux-system/metrics: {}
    Kustomization flux-system/root: {}
    Namespace shop:
      apiVersion: v1
