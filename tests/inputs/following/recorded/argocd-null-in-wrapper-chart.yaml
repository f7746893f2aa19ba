# deno-fmt-ignore-file
# Written by tests/external/switch/comparison_test.ts.
- commit: Add the application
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
        limits: '{"memory":"1Gi"}'
    Namespace web:
      apiVersion: v1
