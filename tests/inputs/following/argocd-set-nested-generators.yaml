description: Merge and matrix generators nest, with elementsYaml, selectors, a template of their own and a patch.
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
      root/components.yaml:
        apiVersion: argoproj.io/v1alpha1
        kind: ApplicationSet
        metadata: { name: components, namespace: argocd }
        spec:
          goTemplate: true
          goTemplateOptions: [missingkey=error]
          generators:
            - matrix:
                generators:
                  - git: { repoURL: https://git.example/fleet, revision: HEAD, files: [{ path: teams/*.yaml }] }
                  - list: { elements: [], elementsYaml: "{{ .components | toJson }}" }
              selector: { matchExpressions: [{ key: settings.skip, operator: NotIn, values: ["true"] }] }
            - list:
                elements: [{ team: extra, name: own, settings: { size: 0 } }]
                template:
                  metadata: {}
                  spec:
                    project: ""
                    destination: {}
                    source: { repoURL: "", helm: { releaseName: renamed, valuesObject: { from: generator } } }
          templatePatch: |
            spec:
              project: ignored
              source:
                helm:
                  parameters: [{ name: patched, value: "{{ .name }}" }]
                  valuesObject:
                    removed: null
                    settings: {{ toJson .settings }}
          template:
            metadata: { name: "{{ .team }}-{{ .name }}" }
            spec:
              <<: *spec
              source:
                <<: *source
                helm:
                  parameters: [{ name: replaced, value: x }]
                  valuesObject: { from: set, removed: x }
      root/layers.yaml:
        apiVersion: argoproj.io/v1alpha1
        kind: ApplicationSet
        metadata: { name: layers, namespace: argocd }
        spec:
          generators:
            - merge:
                mergeKeys: [env, app]
                generators:
                  - matrix:
                      generators:
                        - list: {
                            elements: [{ env: dev, values: { dir: base } }, { env: prod, values: { dir: base } }],
                          }
                        - list: { elements: [{ app: api, host: "api.{{env}}" }, { app: ui, host: "ui.{{env}}" }] }
                          selector: { matchExpressions: [{ key: host, operator: NotIn, values: [ui.dev] }] }
                  - list: { elements: [{ env: prod, app: api, values.dir: large }, { env: test, app: api }] }
          template:
            metadata: { name: "{{app}}-{{env}}" }
            spec:
              <<: *spec
              source:
                <<: *source
                helm:
                  valuesObject: { text: "{{host}} {{values.dir}}" }
      teams/shop.yaml:
        team: shop
        settings: { size: 1, tls: { enabled: false } }
        components:
          - { name: cart, settings: { size: 2, tls: { enabled: true, issuer: own } } }
          - { name: old, settings: { skip: true } }
      web/Chart.yaml: { apiVersion: v2, name: web, version: 1.0.0 }
      web/templates/config.yaml: |
        apiVersion: v1
        kind: ConfigMap
        metadata:
          name: {{ .Release.Name }}
        data:
          values: {{ toJson .Values | quote }}
