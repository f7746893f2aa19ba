description: An Application's override for the new name of an image has no effect.
tool: ArgoCD
commits:
  - message: Add the application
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
            kustomize: { images: ["registry.example/web:v1"] }
          destination: { server: https://kubernetes.default.svc, namespace: web }
          syncPolicy: { automated: { prune: true }, syncOptions: [CreateNamespace=true] }
      web/kustomization.yaml:
        resources: [web.yaml]
        images: [{ name: web, newName: registry.example/web, newTag: v2 }]
      web/web.yaml:
        apiVersion: apps/v1
        kind: Deployment
        metadata: { name: web }
        spec:
          selector: { matchLabels: { app: web } }
          template:
            metadata: { labels: { app: web } }
            spec: { containers: [{ name: main, image: "web" }] }
