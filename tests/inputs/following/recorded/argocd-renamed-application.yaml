# deno-fmt-ignore-file
# Written by tests/external/switch/comparison_test.ts.
- commit: Add the application
  applications:
    Application argocd/root:
      objects:
      - Application argocd/web
    Application argocd/web:
      objects:
      - ConfigMap default/web
  cluster:
    Application argocd/root: {}
    Application argocd/web: {}
    ConfigMap default/web:
      apiVersion: v1
      data:
        tag: v1
- commit: Rename it
  applications:
    Application argocd/root:
      objects:
      - Application argocd/shop
    Application argocd/shop:
      objects:
      - ConfigMap default/web
  cluster:
    Application argocd/root: {}
    Application argocd/shop: {}
    ConfigMap default/web:
      apiVersion: v1
      data:
        tag: v1
- commit: Update the tag
  applications:
    Application argocd/root:
      objects:
      - Application argocd/shop
    Application argocd/shop:
      objects:
      - ConfigMap default/web
  cluster:
    Application argocd/root: {}
    Application argocd/shop: {}
    ConfigMap default/web:
      apiVersion: v1
      data:
        tag: v2
