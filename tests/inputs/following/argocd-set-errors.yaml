description: A bad file stops the whole set, and a duplicate name only its own Application.
tool: ArgoCD
anchors:
  - &spec
    project: default
    destination: { server: https://kubernetes.default.svc, namespace: default }
    syncPolicy: { automated: { prune: true } }
  - &source { repoURL: https://git.example/fleet, path: web, targetRevision: main }
commits:
  - message: Add the set
    files:
      root/apps.yaml:
        apiVersion: argoproj.io/v1alpha1
        kind: ApplicationSet
        metadata: { name: apps, namespace: argocd }
        spec:
          goTemplate: true
          goTemplateOptions: [missingkey=error]
          generators:
            - git: { repoURL: https://git.example/fleet, revision: HEAD, files: [{ path: apps/*.yaml }] }
          template:
            metadata: { name: "{{ .name }}" }
            spec:
              <<: *spec
              source:
                <<: *source
                helm:
                  valuesObject: { tag: "{{ .tag }}" }
      apps/cart.yaml: { name: cart, tag: v1 }
      apps/pay.yaml: { name: pay, tag: v1 }
      web/Chart.yaml: { apiVersion: v2, name: web, version: 1.0.0 }
      web/templates/config.yaml: |
        apiVersion: v1
        kind: ConfigMap
        metadata:
          name: {{ .Release.Name }}
        data:
          values: {{ toJson .Values | quote }}
  - message: Break a file
    differences: { ApplicationSet argocd/apps: apps/pay.yaml is not valid YAML }
    files:
      apps/cart.yaml: { name: cart, tag: v2 }
      apps/pay.yaml: "name: [pay"
  - message: Omit a key
    differences: { ApplicationSet argocd/apps: for apps/pay.yaml.*no entry for key "tag" }
    files:
      apps/pay.yaml: { name: pay }
  - message: Copy a file
    differences: { ApplicationSet argocd/apps: pay twice. from apps/pay.yaml and apps/ship.yaml }
    files:
      apps/pay.yaml: { name: pay, tag: v2 }
      apps/ship.yaml: { name: pay, tag: v3 }
  - message: Correct the name
    files:
      apps/ship.yaml: { name: ship, tag: v3 }
