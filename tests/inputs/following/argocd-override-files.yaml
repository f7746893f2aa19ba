description: Override files replace an Application's lists and texts, and merge into its maps.
tool: ArgoCD
anchors:
  - &application { apiVersion: argoproj.io/v1alpha1, kind: Application }
  - &source { repoURL: https://git.example/fleet, targetRevision: main }
  - &spec
    project: default
    destination: { name: in-cluster, namespace: shop }
    syncPolicy: { automated: { prune: true }, syncOptions: [CreateNamespace=true] }
commits:
  - message: Add the applications
    files:
      root/apps.yaml:
        - <<: *application
          metadata: { name: text, namespace: argocd }
          spec:
            <<: *spec
            source:
              <<: *source
              path: web
              helm:
                values: "{a: inline, image: {name: inline, tag: inline}}"
                parameters: [{ name: image.tag, value: parameter }, { name: b.c, value: parameter }]
        - <<: *application
          metadata: { name: object, namespace: argocd }
          spec:
            <<: *spec
            source:
              <<: *source
              path: web
              helm: { valuesObject: { a: inline, gone: inline }, parameters: [{ name: b.c, value: parameter }] }
        - <<: *application
          metadata: { name: overlay, namespace: argocd }
          spec:
            <<: *spec
            source:
              <<: *source
              path: overlay
              kustomize:
                images: [
                  "web=other/web:*",
                  "job:v2@sha256:24a0c4b4a4c0eb97a1aabb8e29f18e917d05abfe1b7a7c07857230879ce7d3d3",
                ]
                commonLabels: { team: shop, tier: back }
                forceCommonLabels: true
      web/Chart.yaml: { apiVersion: v2, name: web, version: 1.0.0 }
      web/templates/config.yaml: |
        apiVersion: v1
        kind: ConfigMap
        metadata:
          name: {{ .Release.Name }}
        data:
          values: {{ toJson .Values | quote }}
      env/hosts.yaml: { hosts: [{ name: a, tls: true }, { name: b }] }
      overlay/kustomization.yaml:
        resources: [web.yaml]
        images: [{ name: web, newName: mirror/web, newTag: v1 }]
        commonLabels: { tier: front }
      overlay/web.yaml:
        apiVersion: v1
        kind: PodTemplate
        metadata: { name: web }
        template:
          spec: { containers: [{ name: web, image: web }, { name: job, image: job }] }
  - message: Override the values of all
    files:
      web/.argocd-source.yaml: { helm: { values: "{d: file, b: {e: file}, image: {tag: file}}" }, path: ignored }
      web/.argocd-source-object.yaml: { helm: { valuesObject: { f: file, gone: null, b: { c: file } } } }
      overlay/.argocd-source-overlay.yaml: {
        kustomize: { images: ["job:v3"], commonLabels: { app: $ARGOCD_APP_NAME } },
      }
  - message: Override the parameters of one
    files:
      web/.argocd-source.yaml: null
      web/.argocd-source-text.yaml:
        helm:
          valueFiles: [/env/hosts.yaml]
          parameters:
            - { name: "hosts[0].name", value: $ARGOCD_APP_NAMESPACE }
            - { name: replicas, value: "3" }
            - { name: version, value: "3", forceString: true }
  - message: Override the settings of another tool
    differences: { Application argocd/overlay: helm is set }
    files:
      overlay/.argocd-source.yaml: { helm: { values: "a: b" } }
