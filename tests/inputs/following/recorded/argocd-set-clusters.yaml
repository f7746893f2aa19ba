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
- commit: Add the sets
  applications:
    Application argocd/flat:
      objects:
      - ConfigMap default/flat
    Application argocd/go-prod-eu:
      objects:
      - ConfigMap default/go-prod-eu
    Application argocd/root:
      objects:
      - ApplicationSet argocd/flat
      - ApplicationSet argocd/go
      - ApplicationSet argocd/tags
      - Secret argocd/local
    Application argocd/tags-prod-eu:
      objects:
      - ConfigMap default/tags-prod-eu
    ApplicationSet argocd/flat:
      objects: []
    ApplicationSet argocd/go:
      objects: []
    ApplicationSet argocd/tags:
      objects: []
  cluster:
    Application argocd/flat: {}
    Application argocd/go-prod-eu: {}
    Application argocd/root: {}
    Application argocd/tags-prod-eu: {}
    ApplicationSet argocd/flat: {}
    ApplicationSet argocd/go: {}
    ApplicationSet argocd/tags: {}
    ConfigMap default/flat:
      apiVersion: v1
      data:
        values: '{"clusters":["Prod_EU prod []"]}'
    ConfigMap default/go-prod-eu:
      apiVersion: v1
      data:
        values: '{"cluster":"Prod_EU https://kubernetes.default.svc \"\" prod-eu.eu.example","labels":"eu [] \u003cno value\u003e","values":"[]"}'
    ConfigMap default/tags-prod-eu:
      apiVersion: v1
      data:
        values: '{"kafka":false,"redis":true,"unknown":"{{ metadata.labels.absent }} {{ .Release.Name }}","where":"prod eu"}'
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
