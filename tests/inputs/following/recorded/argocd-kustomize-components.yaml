# deno-fmt-ignore-file
# Written by tests/external/switch/comparison_test.ts.
- commit: Add the application
  applications:
    Application argocd/root:
      objects:
      - Application argocd/web
    Application argocd/web:
      objects:
      - Deployment shop/prod-web
      - Deployment shop/prod-worker
      - Namespace shop
  cluster:
    Application argocd/root: {}
    Application argocd/web: {}
    Deployment shop/prod-web:
      apiVersion: apps/v1
      spec:
        selector:
          matchLabels:
            app: web
        template:
          metadata:
            labels:
              app: web
          spec:
            containers:
            - image: web:v2
              name: main
    Deployment shop/prod-worker:
      apiVersion: apps/v1
      spec:
        selector:
          matchLabels:
            app: worker
        template:
          metadata:
            labels:
              app: worker
          spec:
            containers:
            - image: web:v2
              name: main
    Namespace shop:
      apiVersion: v1
    Namespace web:
      apiVersion: v1
