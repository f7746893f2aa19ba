description: A null in the valuesObject of an Application is lost when its parent applies it.
tool: ArgoCD
commits:
  - message: Add the application
    differences: { Application argocd/web: limits\.cpu }
    files:
      root/web.yaml:
        apiVersion: argoproj.io/v1alpha1
        kind: Application
        metadata: { name: web, namespace: argocd, finalizers: [resources-finalizer.argocd.argoproj.io] }
        spec:
          project: default
          source:
            repoURL: https://git.example/fleet
            path: web
            targetRevision: main
            helm: { valuesObject: { limits: { cpu: null } } }
          destination: { server: https://kubernetes.default.svc, namespace: web }
          syncPolicy: { automated: { prune: true }, syncOptions: [CreateNamespace=true] }
      web/Chart.yaml: { apiVersion: v2, name: web, version: 1.0.0 }
      web/templates/config.yaml: |
        apiVersion: v1
        kind: ConfigMap
        metadata:
          name: {{ .Release.Name }}
        data:
          limits: {{ toJson .Values.limits | quote }}
      web/values.yaml: { limits: { cpu: 100m, memory: 1Gi } }
