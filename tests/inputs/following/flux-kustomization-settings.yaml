description: A Kustomization's settings edit its folder's kustomization, or one that Flux generates.
tool: Flux
commits:
  - message: Add the applications
    files:
      root/namespace.yaml: { apiVersion: v1, kind: Namespace, metadata: { name: shop } }
      root/web.yaml:
        apiVersion: kustomize.toolkit.fluxcd.io/v1
        kind: Kustomization
        metadata: { name: web, namespace: flux-system }
        spec:
          path: web
          prune: true
          interval: 1h
          sourceRef: { kind: GitRepository, name: flux-system }
          targetNamespace: shop
          namePrefix: new-
          components: [../worker]
          images: [{ name: web, newTag: v3 }]
          commonMetadata: { labels: { team: shop } }
      root/plain.yaml:
        apiVersion: kustomize.toolkit.fluxcd.io/v1
        kind: Kustomization
        metadata: { name: plain, namespace: flux-system }
        spec:
          path: plain
          prune: true
          interval: 1h
          sourceRef: { kind: GitRepository, name: flux-system }
          targetNamespace: shop
          postBuild: { substitute: { TAG: v1, EMPTY: "" } }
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
      plain/a.yaml:
        {
          apiVersion: v1,
          kind: ConfigMap,
          metadata: { name: a },
          data: { text: "x ${TAG} ${EMPTY} ${NONE:=none} $TAG" },
        }
      plain/sub/kustomization.yaml: { resources: [b.yaml], nameSuffix: -sub }
      plain/sub/b.yaml: { apiVersion: v1, kind: ConfigMap, metadata: { name: b }, data: { file: b } }
      plain/sub/unlisted.yaml: { apiVersion: v1, kind: ConfigMap, metadata: { name: unlisted }, data: { file: c } }
      plain/raw.yaml:
        apiVersion: v1
        kind: ConfigMap
        metadata: { name: raw, annotations: { kustomize.toolkit.fluxcd.io/substitute: disabled } }
        data: { text: "${NONE}" }
      plain/ignored.yaml: { apiVersion: v1, kind: ConfigMap, metadata: { name: ignored }, data: { file: d } }
      .sourceignore: |
        ignored.yaml
