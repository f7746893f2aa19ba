description: An override file on the branch does not reach an Application that is pinned to a tag.
tool: ArgoCD
commits:
  - message: Release the chart
    tag: v1.0.0
    files:
      root/dev.yaml:
        apiVersion: argoproj.io/v1alpha1
        kind: Application
        metadata: { name: dev, namespace: argocd, finalizers: [resources-finalizer.argocd.argoproj.io] }
        spec:
          project: default
          source:
            repoURL: https://git.example/fleet
            path: web
            targetRevision: main
          destination: { server: https://kubernetes.default.svc, namespace: dev }
          syncPolicy: { automated: { prune: true }, syncOptions: [CreateNamespace=true] }
      root/prod.yaml:
        apiVersion: argoproj.io/v1alpha1
        kind: Application
        metadata: { name: prod, namespace: argocd, finalizers: [resources-finalizer.argocd.argoproj.io] }
        spec:
          project: default
          source:
            repoURL: https://git.example/fleet
            path: web
            targetRevision: v1.0.0
          destination: { server: https://kubernetes.default.svc, namespace: prod }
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
  - message: Override the tag on the branch
    files:
      web/.argocd-source.yaml: { helm: { parameters: [{ name: tag, value: v2-rc }] } }
