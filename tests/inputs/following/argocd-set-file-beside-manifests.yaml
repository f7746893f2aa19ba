description: A generator's file is skipped among the manifests next to it.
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
            - git:
                repoURL: https://git.example/fleet
                revision: main
                files: [{ path: apps/*/config.yaml }]
          template:
            metadata: { name: "{{ .name }}" }
            spec:
              project: default
              source:
                repoURL: https://git.example/fleet
                path: "{{ .path.path }}"
                targetRevision: main
              destination: { server: https://kubernetes.default.svc, namespace: "{{ .name }}" }
              syncPolicy: { automated: { prune: true }, syncOptions: [CreateNamespace=true] }
      apps/cart/config.yaml: { name: cart }
      apps/cart/cart.yaml: { apiVersion: v1, kind: ConfigMap, metadata: { name: cart }, data: { tag: v1 } }
