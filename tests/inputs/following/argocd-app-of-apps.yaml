description: A parent applies a chart, a kustomization and plain manifests, which change, break and leave.
tool: ArgoCD
commits:
  - message: Add the applications
    files:
      root/cart.yaml:
        apiVersion: argoproj.io/v1alpha1
        kind: Application
        metadata: { name: cart, namespace: argocd, finalizers: [resources-finalizer.argocd.argoproj.io] }
        spec:
          project: default
          source:
            repoURL: https://git.example/fleet
            path: chart
            targetRevision: main
            helm: { valueFiles: [prod.yaml], parameters: [{ name: replicas, value: "2" }] }
          destination: { server: https://kubernetes.default.svc, namespace: cart }
          syncPolicy: { automated: { prune: true }, syncOptions: [CreateNamespace=true] }
      root/pay.yaml:
        apiVersion: argoproj.io/v1alpha1
        kind: Application
        metadata: { name: pay, namespace: argocd, finalizers: [resources-finalizer.argocd.argoproj.io] }
        spec:
          project: default
          source:
            repoURL: https://git.example/fleet
            path: pay
            targetRevision: main
          destination: { server: https://kubernetes.default.svc, namespace: pay }
          syncPolicy: { automated: { prune: true }, syncOptions: [CreateNamespace=true] }
      root/docs.yaml:
        apiVersion: argoproj.io/v1alpha1
        kind: Application
        metadata: { name: docs, namespace: argocd, finalizers: [resources-finalizer.argocd.argoproj.io] }
        spec:
          project: default
          source:
            repoURL: https://git.example/fleet
            path: docs
            targetRevision: main
          destination: { server: https://kubernetes.default.svc, namespace: docs }
          syncPolicy: { automated: { prune: true }, syncOptions: [CreateNamespace=true] }
      chart/Chart.yaml: { apiVersion: v2, name: web, version: 1.0.0 }
      chart/templates/config.yaml: |
        apiVersion: v1
        kind: ConfigMap
        metadata:
          name: {{ .Release.Name }}
        data:
          values: {{ toJson .Values | quote }}
      chart/values.yaml: { tag: v0, replicas: 1 }
      chart/prod.yaml: { tag: v1 }
      pay/kustomization.yaml: { resources: [pay.yaml], images: [{ name: pay, newTag: v1 }] }
      pay/pay.yaml:
        apiVersion: apps/v1
        kind: Deployment
        metadata: { name: pay }
        spec:
          selector: { matchLabels: { app: pay } }
          template:
            metadata: { labels: { app: pay } }
            spec: { containers: [{ name: main, image: "pay" }] }
      docs/a.yaml: { apiVersion: v1, kind: ConfigMap, metadata: { name: a }, data: { page: one } }
      docs/b.yaml: { apiVersion: v1, kind: ConfigMap, metadata: { name: b }, data: { page: two } }
  - message: Update two tags, and remove a manifest
    files:
      chart/prod.yaml: { tag: v2 }
      pay/kustomization.yaml: { resources: [pay.yaml], images: [{ name: pay, newTag: v2 }] }
      docs/b.yaml: null
  - message: Break one application, and update another
    files:
      pay/kustomization.yaml: { resources: [missing.yaml] }
      chart/prod.yaml: { tag: v3 }
  - message: Repair it, and remove an application
    files:
      pay/kustomization.yaml: { resources: [pay.yaml], images: [{ name: pay, newTag: v3 }] }
      root/docs.yaml: null
