description: With the feature gate turned off, a variable without a value is empty.
tool: Flux
flags: [--feature-gates=StrictPostBuildSubstitutions=false]
commits:
  - message: Add the application
    files:
      root/web.yaml:
        apiVersion: kustomize.toolkit.fluxcd.io/v1
        kind: Kustomization
        metadata: { name: web, namespace: flux-system }
        spec:
          path: web
          prune: true
          interval: 1h
          sourceRef: { kind: GitRepository, name: flux-system }
          postBuild: { substitute: { DOMAIN: shop.example } }
      web/hosts.yaml:
        {
          apiVersion: v1,
          kind: ConfigMap,
          metadata: { name: hosts, namespace: default },
          data: { api: "api.${DOMIAN}" },
        }
