# deno-fmt-ignore-file
# Written by tests/external/switch/comparison_test.ts.
- commit: Release the manifests
  applications:
    Application argocd/dev:
      objects:
      - ConfigMap dev/web
    Application argocd/prod:
      objects:
      - ConfigMap prod/web
    Application argocd/root:
      objects:
      - Application argocd/dev
      - Application argocd/prod
  cluster:
    Application argocd/dev: {}
    Application argocd/prod: {}
    Application argocd/root: {}
    ConfigMap dev/web:
      apiVersion: v1
      data:
        tag: v1
    ConfigMap prod/web:
      apiVersion: v1
      data:
        tag: v1
    Namespace dev:
      apiVersion: v1
    Namespace prod:
      apiVersion: v1
- commit: Turn the folder into a chart
  applications:
    Application argocd/dev:
      objects:
      - ConfigMap dev/dev
    Application argocd/prod:
      objects:
      - ConfigMap prod/web
    Application argocd/root:
      objects:
      - Application argocd/dev
      - Application argocd/prod
  cluster:
    Application argocd/dev: {}
    Application argocd/prod: {}
    Application argocd/root: {}
    ConfigMap dev/dev:
      apiVersion: v1
      data:
        values: '{"tag":"v2"}'
    ConfigMap prod/web:
      apiVersion: v1
      data:
        tag: v1
    Namespace dev:
      apiVersion: v1
    Namespace prod:
      apiVersion: v1
