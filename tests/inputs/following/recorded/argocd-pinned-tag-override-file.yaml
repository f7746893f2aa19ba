# deno-fmt-ignore-file
# Written by tests/external/switch/comparison_test.ts.
- commit: Release the chart
  applications:
    Application argocd/dev:
      objects:
      - ConfigMap dev/dev
    Application argocd/prod:
      objects:
      - ConfigMap prod/prod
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
        values: '{"tag":"v1"}'
    ConfigMap prod/prod:
      apiVersion: v1
      data:
        values: '{"tag":"v1"}'
    Namespace dev:
      apiVersion: v1
    Namespace prod:
      apiVersion: v1
- commit: Override the tag on the branch
  applications:
    Application argocd/dev:
      objects:
      - ConfigMap dev/dev
    Application argocd/prod:
      objects:
      - ConfigMap prod/prod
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
        values: '{"tag":"v2-rc"}'
    ConfigMap prod/prod:
      apiVersion: v1
      data:
        values: '{"tag":"v1"}'
    Namespace dev:
      apiVersion: v1
    Namespace prod:
      apiVersion: v1
