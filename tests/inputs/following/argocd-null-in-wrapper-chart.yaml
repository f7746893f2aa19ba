description: A wrapper chart removes a default of its dependency with null, which only Argo CD's Helm 3 does.
tool: ArgoCD
commits:
  - message: Add the application
    differences: { Application argocd/web: sub\.limits\.cpu }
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
          destination: { server: https://kubernetes.default.svc, namespace: web }
          syncPolicy: { automated: { prune: true }, syncOptions: [CreateNamespace=true] }
      web/Chart.yaml: { apiVersion: v2, name: web, version: 1.0.0, dependencies: [{ name: sub, version: 1.0.0 }] }
      web/values.yaml: { sub: { limits: { cpu: null } } }
      web/charts/sub/Chart.yaml: { apiVersion: v2, name: sub, version: 1.0.0 }
      web/charts/sub/templates/config.yaml: |
        apiVersion: v1
        kind: ConfigMap
        metadata:
          name: {{ .Release.Name }}
        data:
          limits: {{ toJson .Values.limits | quote }}
      web/charts/sub/values.yaml: { limits: { cpu: 100m, memory: 1Gi } }
