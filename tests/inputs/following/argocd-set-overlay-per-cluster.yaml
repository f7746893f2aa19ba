description: An overlay selects the folder of each cluster by patching the generators of a shared set.
tool: ArgoCD
anchors:
  - &spec
    project: default
    destination: { server: https://kubernetes.default.svc, namespace: default }
    syncPolicy: { automated: { prune: true } }
  - &source { repoURL: https://git.example/fleet, path: web, targetRevision: main }
commits:
  - message: Add the Secret
    files:
      root/cluster.yaml:
        apiVersion: v1
        kind: Secret
        metadata:
          name: local
          namespace: argocd
          labels: { argocd.argoproj.io/secret-type: cluster, env: prod, example.com/region: eu }
          annotations: { domain: eu.example }
        stringData: { name: Prod_EU, server: https://kubernetes.default.svc }
      web/Chart.yaml: { apiVersion: v2, name: web, version: 1.0.0 }
      web/templates/config.yaml: |
        apiVersion: v1
        kind: ConfigMap
        metadata:
          name: {{ .Release.Name }}
        data:
          values: {{ toJson .Values | quote }}
  - message: Add the set
    files:
      root/kustomization.yaml:
        namespace: argocd
        resources: [cluster.yaml, ../base]
        patches:
          - target: { kind: ApplicationSet }
            patch: |
              - { op: replace, path: /spec/generators/0/merge/generators/0/clusters/values/environment, value: production }
              - { op: add, path: /spec/generators/0/merge/generators/0/clusters/selector, value: { matchLabels: { env: prod } } }
      base/kustomization.yaml: { resources: [set.yaml] }
      base/set.yaml:
        apiVersion: argoproj.io/v1alpha1
        kind: ApplicationSet
        metadata: { name: search }
        spec:
          generators:
            - merge:
                mergeKeys: [nameNormalized]
                generators:
                  - clusters: { values: { sourceRoot: components/search, environment: staging, clusterDir: "" } }
                  - list: { elements: [{ nameNormalized: other, values.clusterDir: other }] }
          template:
            metadata: { name: "search-{{nameNormalized}}" }
            spec:
              <<: *spec
              source: { <<: *source, path: "{{values.sourceRoot}}/{{values.environment}}/{{values.clusterDir}}" }
              destination: { server: "{{server}}", namespace: default }
      components/search/production/kustomization.yaml:
        configMapGenerator: [{ name: search, literals: [size=2] }]
