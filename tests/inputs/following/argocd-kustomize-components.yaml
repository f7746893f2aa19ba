description: An Application's component gets the namespace, the prefix and the tag of the kustomization.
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
            kustomize: { components: [../worker] }
          destination: { server: https://kubernetes.default.svc, namespace: web }
          syncPolicy: { automated: { prune: true }, syncOptions: [CreateNamespace=true] }
      web/kustomization.yaml:
        namespace: shop
        namePrefix: prod-
        resources: [namespace.yaml, web.yaml]
        images: [{ name: web, newTag: v2 }]
      web/namespace.yaml: { apiVersion: v1, kind: Namespace, metadata: { name: shop } }
      web/web.yaml:
        apiVersion: apps/v1
        kind: Deployment
        metadata: { name: web }
        spec:
          selector: { matchLabels: { app: web } }
          template:
            metadata: { labels: { app: web } }
            spec: { containers: [{ name: main, image: "web" }] }
      worker/kustomization.yaml:
        { apiVersion: kustomize.config.k8s.io/v1alpha1, kind: Component, resources: [worker.yaml] }
      worker/worker.yaml:
        apiVersion: apps/v1
        kind: Deployment
        metadata: { name: worker }
        spec:
          selector: { matchLabels: { app: worker } }
          template:
            metadata: { labels: { app: worker } }
            spec: { containers: [{ name: main, image: "web" }] }
