# deno-fmt-ignore-file
# Written by tests/external/switch/comparison_test.ts.
- commit: Add the application
  applications:
    Application argocd/root:
      objects:
      - Application argocd/web
    Application argocd/web:
      objects:
      - Deployment web/web
  cluster:
    Application argocd/root: {}
    Application argocd/web: {}
    Deployment web/web:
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
            - image: registry.example/web:v2
              name: main
    Namespace web:
      apiVersion: v1
