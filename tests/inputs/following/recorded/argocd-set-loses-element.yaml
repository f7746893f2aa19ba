# deno-fmt-ignore-file
# Written by tests/external/switch/comparison_test.ts.
- commit: Add the set
  applications:
    Application argocd/cart:
      objects:
      - ConfigMap cart/cart
    Application argocd/pay:
      objects:
      - ConfigMap pay/pay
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
    ConfigMap cart/cart:
      apiVersion: v1
      data:
        values: '{"tag":"v1"}'
    ConfigMap pay/pay:
      apiVersion: v1
      data:
        values: '{"tag":"v1"}'
    Namespace cart:
      apiVersion: v1
    Namespace pay:
      apiVersion: v1
- commit: Remove pay
  applications:
    Application argocd/cart:
      objects:
      - ConfigMap cart/cart
    Application argocd/root:
      objects:
      - ApplicationSet argocd/apps
    ApplicationSet argocd/apps:
      objects: []
  cluster:
    Application argocd/cart: {}
    Application argocd/root: {}
    ApplicationSet argocd/apps: {}
    ConfigMap cart/cart:
      apiVersion: v1
      data:
        values: '{"tag":"v1"}'
    Namespace cart:
      apiVersion: v1
    Namespace pay:
      apiVersion: v1
- commit: Update the tag
  applications:
    Application argocd/cart:
      objects:
      - ConfigMap cart/cart
    Application argocd/root:
      objects:
      - ApplicationSet argocd/apps
    ApplicationSet argocd/apps:
      objects: []
  cluster:
    Application argocd/cart: {}
    Application argocd/root: {}
    ApplicationSet argocd/apps: {}
    ConfigMap cart/cart:
      apiVersion: v1
      data:
        values: '{"tag":"v2"}'
    Namespace cart:
      apiVersion: v1
    Namespace pay:
      apiVersion: v1
