description: Plain manifests may repeat a key or an object, and a kustomization below them is not built.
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
        spec: { <<: *spec, source: { <<: *source, path: web, directory: { recurse: true } } }
      web/a.yaml: { apiVersion: v1, kind: ConfigMap, metadata: { name: twice }, data: { from: a } }
      web/b.yaml: { apiVersion: v1, kind: ConfigMap, metadata: { name: twice }, data: { from: b } }
      web/c.yaml: |
        apiVersion: v1
        kind: ConfigMap
        metadata: { name: keys }
        data:
          key: first
          key: second
      web/D.YAML: { apiVersion: v1, kind: ConfigMap, metadata: { name: upper-case } }
      web/playbook.yaml: "- hosts: all\n"
      web/template.yaml: "{{ broken }: ["
      web/sub/kustomization.yaml: { resources: [listed.yaml], namePrefix: sub- }
      web/sub/listed.yaml: { apiVersion: v1, kind: ConfigMap, metadata: { name: listed }, data: { a: b } }
      web/sub/unlisted.yaml: { apiVersion: v1, kind: ConfigMap, metadata: { name: unlisted }, data: { a: b } }
