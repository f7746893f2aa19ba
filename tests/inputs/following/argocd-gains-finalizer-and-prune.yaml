description: An Application starts to prune and gets a finalizer, and both take effect.
tool: ArgoCD
commits:
  - message: Add the applications
    files:
      root/web.yaml:
        apiVersion: argoproj.io/v1alpha1
        kind: Application
        metadata: { name: web, namespace: argocd }
        spec:
          project: default
          source: { repoURL: "https://git.example/fleet", path: web, targetRevision: main }
          destination: { server: "https://kubernetes.default.svc", namespace: default }
          syncPolicy: { automated: { prune: false, selfHeal: true } }
      root/stay.yaml:
        apiVersion: argoproj.io/v1alpha1
        kind: Application
        metadata: { name: stay, namespace: argocd }
        spec:
          project: default
          source: { repoURL: "https://git.example/fleet", path: stay, targetRevision: main }
          destination: { server: "https://kubernetes.default.svc", namespace: default }
          syncPolicy: { automated: { prune: true, selfHeal: true } }
      stay/config.yaml: {
        apiVersion: v1,
        kind: ConfigMap,
        metadata: { name: stay, namespace: default },
        data: { tag: v1 },
      }
      web/config.yaml: {
        apiVersion: v1,
        kind: ConfigMap,
        metadata: { name: web, namespace: default },
        data: { tag: v1 },
      }
      web/old.yaml: { apiVersion: v1, kind: ConfigMap, metadata: { name: old, namespace: default }, data: { tag: v1 } }
  - message: Turn both on
    files:
      root/web.yaml:
        apiVersion: argoproj.io/v1alpha1
        kind: Application
        metadata: { name: web, namespace: argocd, finalizers: [resources-finalizer.argocd.argoproj.io] }
        spec:
          project: default
          source: { repoURL: "https://git.example/fleet", path: web, targetRevision: main }
          destination: { server: "https://kubernetes.default.svc", namespace: default }
          syncPolicy: { automated: { prune: true, selfHeal: true } }
  - message: Remove an object
    files:
      web/old.yaml: null
  - message: Remove the application
    files:
      root/web.yaml: null
