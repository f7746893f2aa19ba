# deno-fmt-ignore-file
# Written by tests/external/switch/comparison_test.ts.
- commit: Add the sets
  applications:
    Application argocd/api-dev:
      objects:
      - ConfigMap default/api-dev
    Application argocd/api-prod:
      objects:
      - ConfigMap default/api-prod
    Application argocd/extra-own:
      objects:
      - ConfigMap default/renamed
    Application argocd/root:
      objects:
      - ApplicationSet argocd/components
      - ApplicationSet argocd/layers
    Application argocd/shop-cart:
      objects:
      - ConfigMap default/shop-cart
    Application argocd/ui-prod:
      objects:
      - ConfigMap default/ui-prod
    ApplicationSet argocd/components:
      objects: []
    ApplicationSet argocd/layers:
      objects: []
  cluster:
    Application argocd/api-dev: {}
    Application argocd/api-prod: {}
    Application argocd/extra-own: {}
    Application argocd/root: {}
    Application argocd/shop-cart: {}
    Application argocd/ui-prod: {}
    ApplicationSet argocd/components: {}
    ApplicationSet argocd/layers: {}
    ConfigMap default/api-dev:
      apiVersion: v1
      data:
        values: '{"text":"api.dev base"}'
    ConfigMap default/api-prod:
      apiVersion: v1
      data:
        values: '{"text":"api.prod large"}'
    ConfigMap default/renamed:
      apiVersion: v1
      data:
        values: '{"from":"generator","patched":"own","settings":{"size":0}}'
    ConfigMap default/shop-cart:
      apiVersion: v1
      data:
        values: '{"from":"set","patched":"cart","settings":{"size":1,"tls":{"enabled":false,"issuer":"own"}}}'
    ConfigMap default/ui-prod:
      apiVersion: v1
      data:
        values: '{"text":"ui.prod base"}'
