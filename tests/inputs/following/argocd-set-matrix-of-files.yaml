description: A matrix combines folders with files, and a selector filters the result.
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
            - selector: { matchLabels: { enabled: "true" } }
              matrix:
                generators:
                  - git:
                      repoURL: https://git.example/fleet
                      revision: main
                      directories: [{ path: apps/* }, { path: apps/old, exclude: true }]
                      pathParamPrefix: app
                  - git:
                      repoURL: https://git.example/fleet
                      revision: main
                      files: [{ path: env/*.yaml }]
          template:
            metadata: { name: "{{ .app.path.basename }}-{{ .name }}" }
            spec:
              project: default
              source:
                repoURL: https://git.example/fleet
                path: "{{ .app.path.path }}"
                helm: { values: "{{ toJson .settings }}" }
              destination: { server: https://kubernetes.default.svc, namespace: "{{ .app.path.basename }}-{{ .name }}" }
              syncPolicy: { automated: { prune: true }, syncOptions: [CreateNamespace=true] }
      apps/cart/Chart.yaml: { apiVersion: v2, name: web, version: 1.0.0 }
      apps/cart/templates/config.yaml: |
        apiVersion: v1
        kind: ConfigMap
        metadata:
          name: {{ .Release.Name }}
        data:
          values: {{ toJson .Values | quote }}
      apps/old/Chart.yaml: { apiVersion: v2, name: web, version: 1.0.0 }
      apps/old/templates/config.yaml: |
        apiVersion: v1
        kind: ConfigMap
        metadata:
          name: {{ .Release.Name }}
        data:
          values: {{ toJson .Values | quote }}
      env/dev.yaml: { name: dev, enabled: true, settings: { replicas: 1, ratio: 0.5, big: 10000000, version: "1.10" } }
      env/prod.yaml: { name: prod, enabled: false, settings: { replicas: 3 } }
  - message: Enable production, and remove development
    files:
      env/prod.yaml: { name: prod, enabled: true, settings: { replicas: 3 } }
      env/dev.yaml: null
