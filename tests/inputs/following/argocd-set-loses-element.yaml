description: A list shrinks to one element, whose application keeps following commits.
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
            - list: { elements: [{ name: cart }, { name: pay }] }
          template:
            metadata: { name: "{{ .name }}" }
            spec:
              project: default
              source:
                repoURL: https://git.example/fleet
                path: web
                targetRevision: main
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
      web/values.yaml: { tag: v1 }
  - message: Remove pay
    files:
      root/apps.yaml:
        apiVersion: argoproj.io/v1alpha1
        kind: ApplicationSet
        metadata: { name: apps, namespace: argocd }
        spec:
          goTemplate: true
          generators:
            - list: { elements: [{ name: cart }] }
          template:
            metadata: { name: "{{ .name }}" }
            spec:
              project: default
              source:
                repoURL: https://git.example/fleet
                path: web
                targetRevision: main
              destination: { server: https://kubernetes.default.svc, namespace: "{{ .name }}" }
              syncPolicy: { automated: { prune: true }, syncOptions: [CreateNamespace=true] }
  - message: Update the tag
    files:
      web/values.yaml: { tag: v2 }
