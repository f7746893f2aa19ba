description: A targetRevision that does not look like a version can still be a tag.
tool: ArgoCD
commits:
  - message: Release the manifests
    tag: stable
    files:
      root/web.yaml:
        apiVersion: argoproj.io/v1alpha1
        kind: Application
        metadata: { name: web, namespace: argocd }
        spec:
          project: default
          source: { repoURL: https://git.example/fleet, path: web, targetRevision: stable }
          destination: { name: in-cluster, namespace: web }
          syncPolicy: { automated: { prune: true }, syncOptions: [CreateNamespace=true] }
      web/config.yaml: { apiVersion: v1, kind: ConfigMap, metadata: { name: web }, data: { tag: v1 } }
  - message: Change the branch
    files:
      web/config.yaml: { apiVersion: v1, kind: ConfigMap, metadata: { name: web }, data: { tag: v2 } }
