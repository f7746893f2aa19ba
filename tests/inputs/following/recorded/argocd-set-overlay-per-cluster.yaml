# deno-fmt-ignore-file
# Written by tests/external/switch/comparison_test.ts.
- commit: Add the Secret
  applications:
    Application argocd/root:
      objects:
      - Secret argocd/local
  cluster:
    Application argocd/root: {}
    Secret argocd/local:
      apiVersion: v1
      metadata:
        annotations:
          domain: eu.example
        labels:
          argocd.argoproj.io/secret-type: cluster
          env: prod
          example.com/region: eu
      stringData:
        name: Prod_EU
        server: https://kubernetes.default.svc
- commit: Add the set
  applications:
    Application argocd/root:
      objects:
      - ApplicationSet argocd/search
      - Secret argocd/local
    Application argocd/search-prod-eu:
      objects:
      - ConfigMap default/search-bkmcm46656
    ApplicationSet argocd/search:
      objects: []
  cluster:
    Application argocd/root: {}
    Application argocd/search-prod-eu: {}
    ApplicationSet argocd/search: {}
    ConfigMap default/search-bkmcm46656:
      apiVersion: v1
      data:
        size: "2"
    Secret argocd/local:
      apiVersion: v1
      metadata:
        annotations:
          domain: eu.example
        labels:
          argocd.argoproj.io/secret-type: cluster
          env: prod
          example.com/region: eu
      stringData:
        name: Prod_EU
        server: https://kubernetes.default.svc
