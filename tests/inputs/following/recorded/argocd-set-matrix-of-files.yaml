# deno-fmt-ignore-file
# Written by tests/external/switch/comparison_test.ts.
- commit: Add the set
  applications:
    Application argocd/cart-dev:
      objects:
      - ConfigMap cart-dev/cart-dev
    Application argocd/root:
      objects:
      - ApplicationSet argocd/apps
    ApplicationSet argocd/apps:
      objects: []
  cluster:
    Application argocd/cart-dev: {}
    Application argocd/root: {}
    ApplicationSet argocd/apps: {}
    ConfigMap cart-dev/cart-dev:
      apiVersion: v1
      data:
        values: '{"big":10000000,"ratio":0.5,"replicas":1,"version":"1.10"}'
    Namespace cart-dev:
      apiVersion: v1
- commit: Enable production, and remove development
  applications:
    Application argocd/cart-prod:
      objects:
      - ConfigMap cart-prod/cart-prod
    Application argocd/root:
      objects:
      - ApplicationSet argocd/apps
    ApplicationSet argocd/apps:
      objects: []
  cluster:
    Application argocd/cart-prod: {}
    Application argocd/root: {}
    ApplicationSet argocd/apps: {}
    ConfigMap cart-prod/cart-prod:
      apiVersion: v1
      data:
        values: '{"replicas":3}'
    Namespace cart-dev:
      apiVersion: v1
    Namespace cart-prod:
      apiVersion: v1
