description: An Application's Kustomize settings edit the kustomization.
tool: ArgoCD
commits:
  - message: Add the applications
    files:
      root/apps.yaml:
        - &application
          apiVersion: argoproj.io/v1alpha1
          kind: Application
          metadata: { name: names }
          spec:
            <<: &spec {
              project: default,
              syncPolicy: { automated: { prune: true }, syncOptions: [CreateNamespace=true] },
            }
            destination: { name: in-cluster, namespace: names }
            source:
              repoURL: https://git.example/fleet
              path: web
              kustomize: { namePrefix: new-, nameSuffix: -x }
        - <<: *application
          metadata: { name: labels }
          spec:
            <<: *spec
            destination: { name: in-cluster, namespace: labels }
            source:
              repoURL: https://git.example/fleet
              path: web
              kustomize:
                commonLabels: { team: shop }
                labelWithoutSelector: true
                commonAnnotations: { application: $ARGOCD_APP_NAME }
                commonAnnotationsEnvsubst: true
        - <<: *application
          metadata: { name: images }
          spec:
            <<: *spec
            destination: { name: in-cluster, namespace: images }
            source:
              repoURL: https://git.example/fleet
              path: web
              kustomize: { images: ["web:v3"], replicas: [{ name: web, count: 2 }] }
        - <<: *application
          metadata: { name: patches }
          spec:
            <<: *spec
            destination: { name: in-cluster, namespace: patches }
            source:
              repoURL: https://git.example/fleet
              path: web
              kustomize:
                patches:
                  - target: { kind: Deployment, name: web }
                    patch: "- { op: replace, path: /spec/template/spec/containers/0/image, value: patched }"
      web/kustomization.yaml:
        namePrefix: old-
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
