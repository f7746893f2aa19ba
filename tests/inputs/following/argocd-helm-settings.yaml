description: An Application's Helm settings have Argo CD's precedence and types.
tool: ArgoCD
commits:
  - message: Add the applications
    differences: { Application argocd/file-parameter: fileParameters }
    files:
      root/apps.yaml:
        - &application
          apiVersion: argoproj.io/v1alpha1
          kind: Application
          metadata: { name: parameters }
          spec:
            <<: &spec {
              project: default,
              syncPolicy: { automated: { prune: true }, syncOptions: [CreateNamespace=true] },
            }
            destination: { name: in-cluster, namespace: parameters }
            source:
              repoURL: https://git.example/fleet
              path: web
              helm:
                parameters:
                  - { name: count, value: "010" }
                  - { name: text, value: "true", forceString: true }
                  - { name: hosts, value: "a,b" }
                  - { name: list, value: "{a,b}" }
                  - { name: "items[1].name", value: $ARGOCD_APP_NAME }
                  - { name: tag, value: "null" }
        - <<: *application
          metadata: { name: both-values }
          spec:
            <<: *spec
            destination: { name: in-cluster, namespace: both-values }
            source:
              repoURL: https://git.example/fleet
              path: web
              helm: { values: "{ tag: text, extra: text }", valuesObject: { tag: object }, releaseName: other }
        - <<: *application
          metadata: { name: files }
          spec:
            <<: *spec
            destination: { name: in-cluster, namespace: files }
            source:
              repoURL: https://git.example/fleet
              path: web
              helm:
                valueFiles: [missing.yaml, /env/prod.yaml]
                ignoreMissingValueFiles: true
        - <<: *application
          metadata: { name: file-parameter }
          spec:
            <<: *spec
            destination: { name: in-cluster, namespace: file-parameter }
            source:
              repoURL: https://git.example/fleet
              path: web
              helm: { fileParameters: [{ name: note, path: note.txt }] }
        - <<: *application
          metadata: { name: two-sources }
          spec:
            <<: *spec
            destination: { name: in-cluster, namespace: two-sources }
            sources:
              - { repoURL: "https://git.example/fleet", path: web, helm: { valueFiles: [$env/env/prod.yaml] } }
              - { repoURL: "https://git.example/fleet", ref: env }
        - <<: *application
          metadata: { name: release }
          spec:
            <<: *spec
            destination: { name: in-cluster, namespace: release }
            source:
              repoURL: https://git.example/fleet
              path: release
              helm: { kubeVersion: 1.31.0, apiVersions: [example.com/v1] }
      web/Chart.yaml: { apiVersion: v2, name: web, version: 1.0.0 }
      web/templates/config.yaml: |
        apiVersion: v1
        kind: ConfigMap
        metadata:
          name: {{ .Release.Name }}
        data:
          values: {{ toJson .Values | quote }}
      web/values.yaml: { tag: v1 }
      web/note.txt: |
        Hello
      env/prod.yaml: { tag: v2 }
      release/Chart.yaml: { apiVersion: v2, name: web, version: 1.0.0 }
      release/templates/config.yaml: |
        apiVersion: v1
        kind: ConfigMap
        metadata: { name: release }
        data:
          release: "{{ .Release.IsInstall }} {{ .Release.Revision }} {{ .Release.Namespace }}"
          cluster: '{{ .Capabilities.KubeVersion.Minor }} {{ .Capabilities.APIVersions.Has "example.com/v1" }}'
  - message: Change the files that they read
    differences: { Application argocd/file-parameter: fileParameters }
    files:
      env/prod.yaml: { tag: v3 }
      web/note.txt: |
        Goodbye
      web/missing.yaml: { found: true }
