# deno-fmt-ignore-file
# Written by tests/external/switch/comparison_test.ts.
- commit: Add the application
  applications:
    Application argocd/root:
      objects:
      - Application argocd/web
    Application argocd/web:
      objects:
      - ConfigMap shop/web
  cluster:
    Application argocd/root: {}
    Application argocd/web: {}
    ConfigMap shop/web:
      apiVersion: v1
      data:
        found: "0"
        release: v1 1 false
    Namespace shop:
      apiVersion: v1
- commit: Change a value
  applications:
    Application argocd/root:
      objects:
      - Application argocd/web
    Application argocd/web:
      objects:
      - ConfigMap shop/web
  cluster:
    Application argocd/root: {}
    Application argocd/web: {}
    ConfigMap shop/web:
      apiVersion: v1
      data:
        found: "0"
        release: v2 1 false
    Namespace shop:
      apiVersion: v1
