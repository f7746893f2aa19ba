# deno-fmt-ignore-file
# Written by tests/external/switch/comparison_test.ts.
- commit: Add the set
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
        values: '{"tag":"v1"}'
    ConfigMap default/pay:
      apiVersion: v1
      data:
        values: '{"tag":"v1"}'
- commit: Break a file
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
      refusal: 'error generating params from git: unable to process file ''apps/pay.yaml'': unable to parse file: error converting YAML to JSON: yaml: line 1: did not find expected '','' or '']'''
  cluster:
    Application argocd/cart: {}
    Application argocd/pay: {}
    Application argocd/root: {}
    ApplicationSet argocd/apps: {}
    ConfigMap default/cart:
      apiVersion: v1
      data:
        values: '{"tag":"v1"}'
    ConfigMap default/pay:
      apiVersion: v1
      data:
        values: '{"tag":"v1"}'
- commit: Omit a key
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
      refusal: 'failed to deeply replace JSON field contents: failed to execute go template {{ .tag }}: template: base:1:3: executing "base" at <.tag>: map has no entry for key "tag"'
  cluster:
    Application argocd/cart: {}
    Application argocd/pay: {}
    Application argocd/root: {}
    ApplicationSet argocd/apps: {}
    ConfigMap default/cart:
      apiVersion: v1
      data:
        values: '{"tag":"v1"}'
    ConfigMap default/pay:
      apiVersion: v1
      data:
        values: '{"tag":"v1"}'
- commit: Copy a file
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
      refusal: 'ApplicationSet apps contains applications with duplicate name: pay'
  cluster:
    Application argocd/cart: {}
    Application argocd/pay: {}
    Application argocd/root: {}
    ApplicationSet argocd/apps: {}
    ConfigMap default/cart:
      apiVersion: v1
      data:
        values: '{"tag":"v2"}'
    ConfigMap default/pay:
      apiVersion: v1
      data:
        values: '{"tag":"v1"}'
- commit: Correct the name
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
    Application argocd/ship:
      objects:
      - ConfigMap default/ship
    ApplicationSet argocd/apps:
      objects: []
  cluster:
    Application argocd/cart: {}
    Application argocd/pay: {}
    Application argocd/root: {}
    Application argocd/ship: {}
    ApplicationSet argocd/apps: {}
    ConfigMap default/cart:
      apiVersion: v1
      data:
        values: '{"tag":"v2"}'
    ConfigMap default/pay:
      apiVersion: v1
      data:
        values: '{"tag":"v2"}'
    ConfigMap default/ship:
      apiVersion: v1
      data:
        values: '{"tag":"v3"}'
