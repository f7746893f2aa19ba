description: The parameters of a matrix merge, and keep their types in a patch and below default.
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
      root/apps.yaml:
        apiVersion: argoproj.io/v1alpha1
        kind: ApplicationSet
        metadata: { name: apps, namespace: argocd }
        spec:
          goTemplate: true
          generators:
            - matrix:
                generators:
                  - list: { elements: [{ env: prod, settings: { tls: true, limits: { cpu: 2 }, zones: [a] } }] }
                  - git: {
                      repoURL: https://git.example/fleet,
                      revision: HEAD,
                      files: [{ path: "{{ .env }}/*.yaml" }],
                      values: { file: "{{ .path.filename }}" },
                    }
          templatePatch: |
            spec:
              source:
                helm:
                  valuesObject:
                    public: {{ .public }}
                    quoted: "{{ .public }}"
                    fallback: {{ .public | default "unset" }}
                    list: [{{ .minor }}, 1.{{ .minor }}, v{{ .minor }}]
          template:
            metadata: { name: "{{ .name }}" }
            spec:
              <<: *spec
              source:
                <<: *source
                helm:
                  valuesObject: { settings: "{{ toJson .settings }}", file: "{{ .values.file }}" }
      prod/cart.yaml: {
        name: cart,
        public: false,
        minor: 10,
        settings: { tls: false, limits: { memory: 1Gi }, zones: [b, c] },
      }
      prod/pay.yaml: { name: pay, public: true, minor: 0 }
      web/Chart.yaml: { apiVersion: v2, name: web, version: 1.0.0 }
      web/templates/config.yaml: |
        apiVersion: v1
        kind: ConfigMap
        metadata:
          name: {{ .Release.Name }}
        data:
          values: {{ toJson .Values | quote }}
