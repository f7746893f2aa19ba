# deno-fmt-ignore-file
# Written by tests/external/switch/comparison_test.ts.
- commit: Add the sets
  applications:
    Application argocd/cart:
      objects:
      - ConfigMap default/cart
    Application argocd/pay:
      objects:
      - ConfigMap default/pay
    Application argocd/root:
      objects:
      - ApplicationSet argocd/apps
    ApplicationSet argocd/apps:
      objects: []
  cluster:
    Application argocd/cart: {}
    Application argocd/pay: {}
    Application argocd/root: {}
    ApplicationSet argocd/apps: {}
    ConfigMap default/cart:
      apiVersion: v1
      data:
        values: '{"fallback":"unset","file":"cart.yaml","list":[10,1.1,"v10"],"public":false,"quoted":"false","settings":"{\"limits\":{\"cpu\":2,\"memory\":\"1Gi\"},\"tls\":true,\"zones\":[\"a\"]}"}'
    ConfigMap default/pay:
      apiVersion: v1
      data:
        values: '{"fallback":true,"file":"pay.yaml","list":[0,1,"v0"],"public":true,"quoted":"true","settings":"{\"limits\":{\"cpu\":2},\"tls\":true,\"zones\":[\"a\"]}"}'
