description: An Application of plain manifests reads the files that its settings select.
tool: ArgoCD
commits:
  - message: Add the applications
    files:
      root/apps.yaml:
        - &application
          apiVersion: argoproj.io/v1alpha1
          kind: Application
          metadata: { name: flat }
          spec:
            <<: &spec {
              project: default,
              syncPolicy: { automated: { prune: true }, syncOptions: [CreateNamespace=true] },
            }
            destination: { name: in-cluster, namespace: flat }
            source:
              repoURL: https://git.example/fleet
              path: web
        - <<: *application
          metadata: { name: deep }
          spec:
            <<: *spec
            destination: { name: in-cluster, namespace: deep }
            source:
              repoURL: https://git.example/fleet
              path: web
              directory: { recurse: true }
        - <<: *application
          metadata: { name: selected }
          spec:
            <<: *spec
            destination: { name: in-cluster, namespace: selected }
            source:
              repoURL: https://git.example/fleet
              path: web
              directory: { recurse: true, include: "*.yaml", exclude: "sub/c*" }
      web/a.yaml: { apiVersion: v1, kind: ConfigMap, metadata: { name: a }, data: { file: a } }
      web/b.json: |
        {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "b"}}
      web/sub/c.yaml: { apiVersion: v1, kind: ConfigMap, metadata: { name: c }, data: { file: c } }
      web/sub/d.yaml: { apiVersion: v1, kind: ConfigMap, metadata: { name: d }, data: { file: d } }
      web/.hidden/e.yaml: { apiVersion: v1, kind: ConfigMap, metadata: { name: e }, data: { file: e } }
      web/values.yaml: { replicas: 1 }
      web/skipped.yaml: |
        # +argocd:skip-file-rendering
        { apiVersion: v1, kind: ConfigMap, metadata: { name: skipped }, data: { file: skipped } }
