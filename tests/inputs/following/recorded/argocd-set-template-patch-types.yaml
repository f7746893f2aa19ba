# deno-fmt-ignore-file
# Written by tests/external/switch/comparison_test.ts.
- commit: Add the set
  applications:
    Application argocd/admin:
      objects:
      - ConfigMap admin/admin
    Application argocd/root:
      objects:
      - ApplicationSet argocd/apps
    Application argocd/shop:
      objects:
      - ConfigMap shop/shop
    ApplicationSet argocd/apps:
      objects: []
  cluster:
    Application argocd/admin: {}
    Application argocd/root: {}
    Application argocd/shop: {}
    ApplicationSet argocd/apps: {}
    ConfigMap admin/admin:
      apiVersion: v1
      data:
        values: '{"public":false}'
    ConfigMap shop/shop:
      apiVersion: v1
      data:
        values: '{"public":true}'
    Namespace admin:
      apiVersion: v1
    Namespace shop:
      apiVersion: v1
