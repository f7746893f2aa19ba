# deno-fmt-ignore-file
# Written by tests/external/switch/comparison_test.ts.
- commit: Add the applications
  applications:
    Application argocd/cart:
      objects:
      - ConfigMap cart/cart
    Application argocd/docs:
      objects:
      - ConfigMap docs/a
      - ConfigMap docs/b
    Application argocd/pay:
      objects:
      - Deployment pay/pay
    Application argocd/root:
      objects:
      - Application argocd/cart
      - Application argocd/docs
      - Application argocd/pay
  cluster:
    Application argocd/cart: {}
    Application argocd/docs: {}
    Application argocd/pay: {}
    Application argocd/root: {}
    ConfigMap cart/cart:
      apiVersion: v1
      data:
        values: '{"replicas":2,"tag":"v1"}'
    ConfigMap docs/a:
      apiVersion: v1
      data:
        page: one
    ConfigMap docs/b:
      apiVersion: v1
      data:
        page: two
    Deployment pay/pay:
      apiVersion: apps/v1
      spec:
        selector:
          matchLabels:
            app: pay
        template:
          metadata:
            labels:
              app: pay
          spec:
            containers:
            - image: pay:v1
              name: main
    Namespace cart:
      apiVersion: v1
    Namespace docs:
      apiVersion: v1
    Namespace pay:
      apiVersion: v1
- commit: Update two tags, and remove a manifest
  applications:
    Application argocd/cart:
      objects:
      - ConfigMap cart/cart
    Application argocd/docs:
      objects:
      - ConfigMap docs/a
    Application argocd/pay:
      objects:
      - Deployment pay/pay
    Application argocd/root:
      objects:
      - Application argocd/cart
      - Application argocd/docs
      - Application argocd/pay
  cluster:
    Application argocd/cart: {}
    Application argocd/docs: {}
    Application argocd/pay: {}
    Application argocd/root: {}
    ConfigMap cart/cart:
      apiVersion: v1
      data:
        values: '{"replicas":2,"tag":"v2"}'
    ConfigMap docs/a:
      apiVersion: v1
      data:
        page: one
    Deployment pay/pay:
      apiVersion: apps/v1
      spec:
        selector:
          matchLabels:
            app: pay
        template:
          metadata:
            labels:
              app: pay
          spec:
            containers:
            - image: pay:v2
              name: main
    Namespace cart:
      apiVersion: v1
    Namespace docs:
      apiVersion: v1
    Namespace pay:
      apiVersion: v1
- commit: Break one application, and update another
  applications:
    Application argocd/cart:
      objects:
      - ConfigMap cart/cart
    Application argocd/docs:
      objects:
      - ConfigMap docs/a
    Application argocd/pay:
      objects: []
      refusal: 'Failed to load target state: failed to generate manifest for source 1 of 1: `kustomize build <path to cached source>/pay` failed exit status 1: Error: accumulating resources: accumulation err=''accumulating resources from ''missing.yaml'': evalsymlink failure on ''<path to cached source>/pay/missing.yaml'' : lstat <path to cached source>/pay/missing.yaml: no such file or directory'': must build at directory: not a valid directory: evalsymlink failure on ''<path to cached source>/pay/missing.yaml'' : lstat <path to cached source>/pay/missing.yaml: no such file or directory'
    Application argocd/root:
      objects:
      - Application argocd/cart
      - Application argocd/docs
      - Application argocd/pay
  cluster:
    Application argocd/cart: {}
    Application argocd/docs: {}
    Application argocd/pay: {}
    Application argocd/root: {}
    ConfigMap cart/cart:
      apiVersion: v1
      data:
        values: '{"replicas":2,"tag":"v3"}'
    ConfigMap docs/a:
      apiVersion: v1
      data:
        page: one
    Deployment pay/pay:
      apiVersion: apps/v1
      spec:
        selector:
          matchLabels:
            app: pay
        template:
          metadata:
            labels:
              app: pay
          spec:
            containers:
            - image: pay:v2
              name: main
    Namespace cart:
      apiVersion: v1
    Namespace docs:
      apiVersion: v1
    Namespace pay:
      apiVersion: v1
- commit: Repair it, and remove an application
  applications:
    Application argocd/cart:
      objects:
      - ConfigMap cart/cart
    Application argocd/pay:
      objects:
      - Deployment pay/pay
    Application argocd/root:
      objects:
      - Application argocd/cart
      - Application argocd/pay
  cluster:
    Application argocd/cart: {}
    Application argocd/pay: {}
    Application argocd/root: {}
    ConfigMap cart/cart:
      apiVersion: v1
      data:
        values: '{"replicas":2,"tag":"v3"}'
    Deployment pay/pay:
      apiVersion: apps/v1
      spec:
        selector:
          matchLabels:
            app: pay
        template:
          metadata:
            labels:
              app: pay
          spec:
            containers:
            - image: pay:v3
              name: main
    Namespace cart:
      apiVersion: v1
    Namespace docs:
      apiVersion: v1
    Namespace pay:
      apiVersion: v1
