description: Git generators match files as git does and directories as Go does, and print the values of files as Go does.
tool: ArgoCD
anchors:
  - &spec
    project: default
    destination: { server: https://kubernetes.default.svc, namespace: default }
    syncPolicy: { automated: { prune: true } }
  - &source { repoURL: https://git.example/fleet, path: web, targetRevision: main }
commits:
  - message: Add the sets
    files:
      root/files.yaml:
        apiVersion: argoproj.io/v1alpha1
        kind: ApplicationSet
        metadata: { name: files, namespace: argocd }
        spec:
          generators:
            - git:
                repoURL: https://git.example/fleet
                revision: HEAD
                files: [
                  { path: "config/*/old.yaml", exclude: true },
                  { path: "config/*/*.yaml" },
                  { path: "other/**/*.json" },
                  { path: plain },
                ]
                values: { where: "{{path.basename}}/{{path.filenameNormalized}}" }
          template:
            metadata: { name: "file-{{app.name}}" }
            spec:
              <<: *spec
              source:
                <<: *source
                helm:
                  valuesObject:
                    path: "{{path}} {{path[1]}} {{path.filename}} {{values.where}}"
                    data: "{{app.size}} {{app.ratio}} {{app.on}} {{app.true}} {{app.none}} {{app.ports.1}} {{app}}"
      root/folders.yaml:
        apiVersion: argoproj.io/v1alpha1
        kind: ApplicationSet
        metadata: { name: folders, namespace: argocd }
        spec:
          goTemplate: true
          generators:
            - git:
                repoURL: https://git.example/fleet
                revision: main
                directories: [{ path: "config/[st]kip", exclude: true }, { path: "config/**" }, { path: "./other/*" }]
          template:
            metadata: { name: "folder-{{ .path.basenameNormalized }}" }
            spec:
              <<: *spec
              source:
                <<: *source
                helm:
                  valuesObject: { path: "{{ toJson .path }}" }
      config/top.yaml: { app: { name: top } }
      config/Shop_1/app.yaml: |
        app: { name: shop, size: 12000000, ratio: 1.50, on: yes, none: null, ports: [80, 443] }
      config/Shop_1/old.yaml: { app: { name: old } }
      config/team/deep/list.yaml: |
        - app: { name: one }
        - app: { name: two }
      config/.hidden/app.yaml: { app: { name: hidden } }
      config/skip/README.md: text
      other/direct.json: '{"app": {"name": "direct"}}'
      other/a/nested.json: '{"app": {"name": "nested"}}'
      plain/any.txt: "app: { name: plain }"
      web/Chart.yaml: { apiVersion: v2, name: web, version: 1.0.0 }
      web/templates/config.yaml: |
        apiVersion: v1
        kind: ConfigMap
        metadata:
          name: {{ .Release.Name }}
        data:
          values: {{ toJson .Values | quote }}
