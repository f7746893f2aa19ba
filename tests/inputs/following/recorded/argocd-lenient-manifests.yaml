# deno-fmt-ignore-file
# Written by tests/external/switch/comparison_test.ts.
- commit: Add the application
  applications:
    Application argocd/root:
      objects:
      - Application argocd/web
    Application argocd/web:
      objects:
      - ConfigMap shop/keys
      - ConfigMap shop/listed
      - ConfigMap shop/twice
      - ConfigMap shop/unlisted
  cluster:
    Application argocd/root: {}
    Application argocd/web: {}
    ConfigMap shop/keys:
      apiVersion: v1
      data:
        key: second
    ConfigMap shop/listed:
      apiVersion: v1
      data:
        a: b
    ConfigMap shop/twice:
      apiVersion: v1
      data:
        from: b
    ConfigMap shop/unlisted:
      apiVersion: v1
      data:
        a: b
    Namespace shop:
      apiVersion: v1
