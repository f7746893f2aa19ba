description: An Application without a finalizer is renamed, and keeps its objects.
tool: ArgoCD
commits:
  - message: Add the application
    files:
      root/web.yaml:
        apiVersion: argoproj.io/v1alpha1
        kind: Application
        metadata: { name: web, namespace: argocd }
        spec:
          project: default
          source: { repoURL: "https://git.example/fleet", path: web, targetRevision: main }
          destination: { server: "https://kubernetes.default.svc", namespace: default }
          syncPolicy: { automated: { prune: true, selfHeal: true } }
      web/config.yaml: {
        apiVersion: v1,
        kind: ConfigMap,
        metadata: { name: web, namespace: default },
        data: { tag: v1 },
      }
  - message: Rename it
    files:
      root/web.yaml:
        apiVersion: argoproj.io/v1alpha1
        kind: Application
        metadata: { name: shop, namespace: argocd }
        spec:
          project: default
          source: { repoURL: "https://git.example/fleet", path: web, targetRevision: main }
          destination: { server: "https://kubernetes.default.svc", namespace: default }
          syncPolicy: { automated: { prune: true, selfHeal: true } }
  - message: Update the tag
    files:
      web/config.yaml: {
        apiVersion: v1,
        kind: ConfigMap,
        metadata: { name: web, namespace: default },
        data: { tag: v2 },
      }
