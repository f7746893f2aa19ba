description: A templatePatch cannot merge into a map or list that valuesObject already has.
tool: ArgoCD
anchors:
  - &spec
    project: default
    destination: { server: https://kubernetes.default.svc, namespace: default }
    syncPolicy: { automated: { prune: true } }
  - &source { repoURL: https://git.example/fleet, path: web, targetRevision: main }
commits:
  - message: Add the sets
    files:
      root/scalar.yaml:
        apiVersion: argoproj.io/v1alpha1
        kind: ApplicationSet
        metadata: { name: scalar, namespace: argocd }
        spec:
          goTemplate: true
          generators: [{ list: { elements: [{ name: scalar }] } }]
          templatePatch: "spec: { source: { helm: { valuesObject: { size: 2, other: { a: 1 } } } } }"
          template:
            metadata: { name: "{{ .name }}" }
            spec:
              <<: *spec
              source:
                <<: *source
                helm:
                  valuesObject: { size: 1, image: { name: web }, ports: [80] }
      root/map.yaml:
        apiVersion: argoproj.io/v1alpha1
        kind: ApplicationSet
        metadata: { name: map, namespace: argocd }
        spec:
          goTemplate: true
          generators: [{ list: { elements: [{ name: map }] } }]
          templatePatch: "spec: { source: { helm: { valuesObject: { image: { tag: v2 } } } } }"
          template:
            metadata: { name: "{{ .name }}" }
            spec:
              <<: *spec
              source:
                <<: *source
                helm:
                  valuesObject: { size: 1, image: { name: web }, ports: [80] }
      root/list.yaml:
        apiVersion: argoproj.io/v1alpha1
        kind: ApplicationSet
        metadata: { name: list, namespace: argocd }
        spec:
          goTemplate: true
          generators: [{ list: { elements: [{ name: list }] } }]
          templatePatch: "spec: { source: { helm: { valuesObject: { ports: [443] } } } }"
          template:
            metadata: { name: "{{ .name }}" }
            spec:
              <<: *spec
              source:
                <<: *source
                helm:
                  valuesObject: { size: 1, image: { name: web }, ports: [80] }
      web/Chart.yaml: { apiVersion: v2, name: web, version: 1.0.0 }
      web/templates/config.yaml: |
        apiVersion: v1
        kind: ConfigMap
        metadata:
          name: {{ .Release.Name }}
        data:
          values: {{ toJson .Values | quote }}
