# deno-fmt-ignore-file
# Written by tests/external/switch/comparison_test.ts.
- commit: Add the application
  applications:
    Kustomization flux-system/root:
      objects:
      - Kustomization flux-system/web
    Kustomization flux-system/web:
      objects:
      - ConfigMap default/script
  cluster:
    ConfigMap default/script:
      apiVersion: v1
      data:
        clean: rm -r ${CACHE}/tmp
        show: echo $${HOME} ${LEVEL:=info}
    GitRepository flux-system/flux-system: {}
    Kustomization flux-system/root: {}
    Kustomization flux-system/web: {}
- commit: Add variables
  applications:
    Kustomization flux-system/root:
      objects:
      - ConfigMap flux-system/settings
      - Kustomization flux-system/web
    Kustomization flux-system/web:
      objects:
      - ConfigMap default/script
  cluster:
    ConfigMap default/script:
      apiVersion: v1
      data:
        clean: rm -r /cache/tmp
        show: echo ${HOME} info
    ConfigMap flux-system/settings:
      apiVersion: v1
      data:
        CACHE: /cache
    GitRepository flux-system/flux-system: {}
    Kustomization flux-system/root: {}
    Kustomization flux-system/web: {}
