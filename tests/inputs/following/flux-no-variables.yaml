description: Without any variable, Flux substitutes nothing.
tool: Flux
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
          postBuild: { substituteFrom: [{ kind: ConfigMap, name: settings, optional: true }] }
      web/script.yaml:
        apiVersion: v1
        kind: ConfigMap
        metadata: { name: script, namespace: default }
        data: { clean: "rm -r ${CACHE}/tmp", show: "echo $${HOME} ${LEVEL:=info}" }
  - message: Add variables
    files:
      root/settings.yaml:
        {
          apiVersion: v1,
          kind: ConfigMap,
          metadata: { name: settings, namespace: flux-system },
          data: { CACHE: /cache },
        }
