# deno-fmt-ignore-file
# Written by tests/external/switch/comparison_test.ts.
- commit: Release the manifests
  applications:
    Application argocd/root:
      objects:
      - Application argocd/web
    Application argocd/web:
      objects:
      - ConfigMap web/web
  cluster:
    Application argocd/root: {}
    Application argocd/web: {}
    ConfigMap web/web:
      apiVersion: v1
      data:
        tag: v1
    Namespace web:
      apiVersion: v1
- commit: Change the branch
  applications:
    Application argocd/root:
      objects:
      - Application argocd/web
    Application argocd/web:
      objects:
      - ConfigMap web/web
  cluster:
    Application argocd/root: {}
    Application argocd/web: {}
    ConfigMap web/web:
      apiVersion: v1
      data:
        tag: v1
    Namespace web:
      apiVersion: v1
