description: Every render of a chart is a first install, whose lookups find nothing.
tool: ArgoCD
anchors:
  - &application { apiVersion: argoproj.io/v1alpha1, kind: Application }
  - &source { repoURL: https://git.example/fleet, targetRevision: main }
  - &spec
    project: default
    destination: { name: in-cluster, namespace: shop }
    syncPolicy: { automated: { prune: true }, syncOptions: [CreateNamespace=true] }
commits:
  - message: Add the application
    files:
      root/web.yaml:
        <<: *application
        metadata: { name: web, namespace: argocd }
        spec: { <<: *spec, source: { <<: *source, path: web } }
      web/Chart.yaml: { apiVersion: v2, name: web, version: 1.0.0 }
      web/values.yaml: { tag: v1 }
      web/templates/config.yaml: |
        {{- if .Release.IsInstall }}
        apiVersion: v1
        kind: ConfigMap
        metadata: { name: web }
        data:
          release: "{{ .Values.tag }} {{ .Release.Revision }} {{ .Release.IsUpgrade }}"
          found: "{{ len (lookup "v1" "Namespace" "" "argocd") }}"
        {{- end }}
  - message: Change a value
    files:
      web/values.yaml: { tag: v2 }
