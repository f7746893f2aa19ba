description: A folder becomes a chart on the branch, while an Application is pinned to its plain manifests.
tool: ArgoCD
commits:
  - message: Release the manifests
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
      web/config.yaml: { apiVersion: v1, kind: ConfigMap, metadata: { name: web }, data: { tag: v1 } }
  - message: Turn the folder into a chart
    files:
      web/config.yaml: null
      web/Chart.yaml: { apiVersion: v2, name: web, version: 1.0.0 }
      web/templates/config.yaml: |
        apiVersion: v1
        kind: ConfigMap
        metadata:
          name: {{ .Release.Name }}
        data:
          values: {{ toJson .Values | quote }}
      web/values.yaml: { tag: v2 }
