description: A merge generator merges maps at every depth.
tool: ArgoCD
commits:
  - message: Add the set
    files:
      root/apps.yaml:
        apiVersion: argoproj.io/v1alpha1
        kind: ApplicationSet
        metadata: { name: apps, namespace: argocd }
        spec:
          goTemplate: true
          generators:
            - merge:
                mergeKeys: [name]
                generators:
                  - list:
                      elements:
                        - { name: cart, settings: { replicas: 3, tls: true, tag: v1 } }
                        - { name: pay, settings: { replicas: 1, tls: true, tag: v1 } }
                  - list: { elements: [{ name: cart, settings: { tag: v2 } }] }
          template:
            metadata: { name: "{{ .name }}" }
            spec:
              project: default
              source:
                repoURL: https://git.example/fleet
                path: web
                targetRevision: main
                helm: { values: "{{ toYaml .settings }}" }
              destination: { server: https://kubernetes.default.svc, namespace: "{{ .name }}" }
              syncPolicy: { automated: { prune: true }, syncOptions: [CreateNamespace=true] }
      web/Chart.yaml: { apiVersion: v2, name: web, version: 1.0.0 }
      web/templates/config.yaml: |
        apiVersion: v1
        kind: ConfigMap
        metadata:
          name: {{ .Release.Name }}
        data:
          values: {{ toJson .Values | quote }}
