description: The cluster generator reads the Secrets that the repository applies, alone, as a flat list and below a merge.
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
  - message: Add the sets
    files:
      root/go.yaml:
        apiVersion: argoproj.io/v1alpha1
        kind: ApplicationSet
        metadata: { name: go, namespace: argocd }
        spec:
          goTemplate: true
          generators:
            - clusters:
                selector: { matchExpressions: [{ key: env, operator: In, values: [prod] }] }
                values: { host: "{{ .nameNormalized }}.{{ .metadata.annotations.domain }}" }
            - clusters: { selector: { matchLabels: { env: dev } } }
          template:
            metadata: { name: "go-{{ .nameNormalized }}" }
            spec:
              <<: *spec
              source:
                <<: *source
                helm:
                  valuesObject:
                    cluster: "{{ .name }} {{ .server }} {{ .project | quote }} {{ .values.host }}"
                    labels: '{{ index .metadata.labels "example.com/region" }} [{{ index .metadata.labels "absent" }}] {{ .metadata.labels.absent }}'
                    values: '[{{ index .values "absent" | upper }}]'
      root/tags.yaml:
        apiVersion: argoproj.io/v1alpha1
        kind: ApplicationSet
        metadata: { name: tags, namespace: argocd }
        spec:
          generators:
            - merge:
                mergeKeys: [server]
                generators:
                  - clusters: { values: { kafka: "true", redis: "false", env: "{{ metadata.labels.env }}" } }
                  - clusters: { selector: { matchLabels: { env: prod } }, values: { kafka: "false" } }
                  - list: { elements: [{ server: https://kubernetes.default.svc, values.redis: "true" }] }
          template:
            metadata: { name: "tags-{{nameNormalized}}" }
            spec:
              <<: *spec
              source:
                <<: *source
                helm:
                  values: |
                    kafka: {{values.kafka}}
                    redis: {{ values.redis }}
                    where: {{values.env}} {{metadata.labels.example.com/region}}
                    unknown: "{{ metadata.labels.absent }} {{ .Release.Name }}"
      root/flat.yaml:
        apiVersion: argoproj.io/v1alpha1
        kind: ApplicationSet
        metadata: { name: flat, namespace: argocd }
        spec:
          goTemplate: true
          generators:
            - clusters: { flatList: true, values: { tier: "{{ .metadata.labels.env }}" } }
          template:
            metadata: { name: "flat" }
            spec:
              <<: *spec
              source:
                <<: *source
                helm:
                  values: |
                    clusters:
                    {{- range .clusters }}
                      - {{ .name }} {{ .values.tier }} [{{ index .metadata.labels "absent" }}]
                    {{- end }}
