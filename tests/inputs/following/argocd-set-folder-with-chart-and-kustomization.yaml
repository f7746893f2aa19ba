description: A generated folder with both a chart and a kustomization is a kustomization.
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
            - git:
                repoURL: https://git.example/fleet
                revision: main
                directories: [{ path: apps/* }]
          template:
            metadata: { name: "{{ .path.basename }}" }
            spec:
              project: default
              source:
                repoURL: https://git.example/fleet
                path: "{{ .path.path }}"
                targetRevision: main
              destination: { server: https://kubernetes.default.svc, namespace: "{{ .path.basename }}" }
              syncPolicy: { automated: { prune: true }, syncOptions: [CreateNamespace=true] }
      apps/cart/Chart.yaml: { apiVersion: v2, name: web, version: 1.0.0 }
      apps/cart/templates/config.yaml: |
        apiVersion: v1
        kind: ConfigMap
        metadata:
          name: {{ .Release.Name }}
        data:
          values: {{ toJson .Values | quote }}
      apps/cart/values.yaml: { from: chart }
      apps/cart/kustomization.yaml: { resources: [plain.yaml] }
      apps/cart/plain.yaml:
        { apiVersion: v1, kind: ConfigMap, metadata: { name: cart }, data: { from: kustomization } }
  - message: Add a folder with only a chart
    files:
      apps/pay/Chart.yaml: { apiVersion: v2, name: web, version: 1.0.0 }
      apps/pay/templates/config.yaml: |
        apiVersion: v1
        kind: ConfigMap
        metadata:
          name: {{ .Release.Name }}
        data:
          values: {{ toJson .Values | quote }}
      apps/pay/values.yaml: { from: chart }
