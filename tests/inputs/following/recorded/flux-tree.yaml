# deno-fmt-ignore-file
# Written by tests/external/switch/comparison_test.ts.
- commit: Add the applications
  applications:
    HelmRelease shop/cart:
      objects:
      - ConfigMap shop/cart
    Kustomization flux-system/apps:
      objects:
      - ConfigMap shop/hosts
      - HelmRelease shop/cart
      - Kustomization flux-system/pay
    Kustomization flux-system/infra:
      objects:
      - Namespace shop
    Kustomization flux-system/pay:
      objects:
      - Deployment shop/pay
    Kustomization flux-system/root:
      objects:
      - Kustomization flux-system/apps
      - Kustomization flux-system/infra
  cluster:
    ConfigMap shop/cart:
      apiVersion: v1
      data:
        values: '{"replicas":1,"tag":"v1"}'
    ConfigMap shop/hosts:
      apiVersion: v1
      data:
        api: api.shop.example
    Deployment shop/pay:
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
    GitRepository flux-system/flux-system: {}
    HelmRelease shop/cart: {}
    Kustomization flux-system/apps: {}
    Kustomization flux-system/infra: {}
    Kustomization flux-system/pay: {}
    Kustomization flux-system/root: {}
    Namespace shop:
      apiVersion: v1
- commit: Update two tags
  applications:
    HelmRelease shop/cart:
      objects:
      - ConfigMap shop/cart
    Kustomization flux-system/apps:
      objects:
      - ConfigMap shop/hosts
      - HelmRelease shop/cart
      - Kustomization flux-system/pay
    Kustomization flux-system/infra:
      objects:
      - Namespace shop
    Kustomization flux-system/pay:
      objects:
      - Deployment shop/pay
    Kustomization flux-system/root:
      objects:
      - Kustomization flux-system/apps
      - Kustomization flux-system/infra
  cluster:
    ConfigMap shop/cart:
      apiVersion: v1
      data:
        values: '{"replicas":1,"tag":"v2"}'
    ConfigMap shop/hosts:
      apiVersion: v1
      data:
        api: api.shop.example
    Deployment shop/pay:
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
    GitRepository flux-system/flux-system: {}
    HelmRelease shop/cart: {}
    Kustomization flux-system/apps: {}
    Kustomization flux-system/infra: {}
    Kustomization flux-system/pay: {}
    Kustomization flux-system/root: {}
    Namespace shop:
      apiVersion: v1
- commit: Break one application, and update another
  applications:
    HelmRelease shop/cart:
      objects:
      - ConfigMap shop/cart
    Kustomization flux-system/apps:
      objects:
      - ConfigMap shop/hosts
      - HelmRelease shop/cart
      - Kustomization flux-system/pay
    Kustomization flux-system/infra:
      objects:
      - Namespace shop
    Kustomization flux-system/pay:
      objects:
      - Deployment shop/pay
      refusal: 'kustomize build failed: accumulating resources: accumulation err=''accumulating resources from ''missing.yaml'': open FILE: no such file or directory'': must build at directory: not a valid directory: evalsymlink failure on ''FILE'' : lstat FILE: no such file or directory'
    Kustomization flux-system/root:
      objects:
      - Kustomization flux-system/apps
      - Kustomization flux-system/infra
  cluster:
    ConfigMap shop/cart:
      apiVersion: v1
      data:
        values: '{"replicas":1,"tag":"v3"}'
    ConfigMap shop/hosts:
      apiVersion: v1
      data:
        api: api.shop.example
    Deployment shop/pay:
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
    GitRepository flux-system/flux-system: {}
    HelmRelease shop/cart: {}
    Kustomization flux-system/apps: {}
    Kustomization flux-system/infra: {}
    Kustomization flux-system/pay: {}
    Kustomization flux-system/root: {}
    Namespace shop:
      apiVersion: v1
- commit: Repair it, and remove the chart
  applications:
    Kustomization flux-system/apps:
      objects:
      - ConfigMap shop/hosts
      - Kustomization flux-system/pay
    Kustomization flux-system/infra:
      objects:
      - Namespace shop
    Kustomization flux-system/pay:
      objects:
      - Deployment shop/pay
    Kustomization flux-system/root:
      objects:
      - Kustomization flux-system/apps
      - Kustomization flux-system/infra
  cluster:
    ConfigMap shop/hosts:
      apiVersion: v1
      data:
        api: api.shop.example
    Deployment shop/pay:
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
    GitRepository flux-system/flux-system: {}
    Kustomization flux-system/apps: {}
    Kustomization flux-system/infra: {}
    Kustomization flux-system/pay: {}
    Kustomization flux-system/root: {}
    Namespace shop:
      apiVersion: v1
