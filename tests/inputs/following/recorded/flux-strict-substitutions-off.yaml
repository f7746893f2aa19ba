# deno-fmt-ignore-file
# Written by tests/external/switch/comparison_test.ts.
- commit: Add the application
  applications:
    Kustomization flux-system/root:
      objects:
      - Kustomization flux-system/web
    Kustomization flux-system/web:
      objects:
      - ConfigMap default/hosts
  cluster:
    ConfigMap default/hosts:
      apiVersion: v1
      data:
        api: api.
    GitRepository flux-system/flux-system: {}
    Kustomization flux-system/root: {}
    Kustomization flux-system/web: {}
