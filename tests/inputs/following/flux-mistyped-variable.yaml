description: Flux 2.9 refuses a variable that has no value.
tool: Flux
commits:
  - message: Add the application
    files:
      root/settings.yaml:
        {
          apiVersion: v1,
          kind: ConfigMap,
          metadata: { name: settings, namespace: flux-system },
          data: { DOMAIN: shop.example },
        }
      root/web.yaml:
        apiVersion: kustomize.toolkit.fluxcd.io/v1
        kind: Kustomization
        metadata: { name: web, namespace: flux-system }
        spec:
          path: web
          prune: true
          interval: 1h
          sourceRef: { kind: GitRepository, name: flux-system }
          postBuild: { substituteFrom: [{ kind: ConfigMap, name: settings }] }
      web/hosts.yaml:
        {
          apiVersion: v1,
          kind: ConfigMap,
          metadata: { name: hosts, namespace: default },
          data: { api: "api.${DOMAIN}" },
        }
  - message: Mistype the variable
    differences: { Kustomization flux-system/web: DOMIAN }
    files:
      web/hosts.yaml:
        {
          apiVersion: v1,
          kind: ConfigMap,
          metadata: { name: hosts, namespace: default },
          data: { api: "api.${DOMIAN}" },
        }
  - message: Repair it
    files:
      web/hosts.yaml:
        {
          apiVersion: v1,
          kind: ConfigMap,
          metadata: { name: hosts, namespace: default },
          data: { api: "www.${DOMAIN}" },
        }
