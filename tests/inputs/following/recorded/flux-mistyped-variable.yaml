# deno-fmt-ignore-file
# Written by tests/external/switch/comparison_test.ts.
- commit: Add the application
  applications:
    Kustomization flux-system/root:
      objects:
      - ConfigMap flux-system/settings
      - Kustomization flux-system/web
    Kustomization flux-system/web:
      objects:
      - ConfigMap default/hosts
  cluster:
    ConfigMap default/hosts:
      apiVersion: v1
      data:
        api: api.shop.example
    ConfigMap flux-system/settings:
      apiVersion: v1
      data:
        DOMAIN: shop.example
    GitRepository flux-system/flux-system: {}
    Kustomization flux-system/root: {}
    Kustomization flux-system/web: {}
- commit: Mistype the variable
  applications:
    Kustomization flux-system/root:
      objects:
      - ConfigMap flux-system/settings
      - Kustomization flux-system/web
    Kustomization flux-system/web:
      objects:
      - ConfigMap default/hosts
      refusal: 'post build failed for ''ConfigMap.v1.[noGrp]/hosts'': envsubst error: variable substitution failed: variable not set (strict mode): "DOMIAN"'
  cluster:
    ConfigMap default/hosts:
      apiVersion: v1
      data:
        api: api.shop.example
    ConfigMap flux-system/settings:
      apiVersion: v1
      data:
        DOMAIN: shop.example
    GitRepository flux-system/flux-system: {}
    Kustomization flux-system/root: {}
    Kustomization flux-system/web: {}
- commit: Repair it
  applications:
    Kustomization flux-system/root:
      objects:
      - ConfigMap flux-system/settings
      - Kustomization flux-system/web
    Kustomization flux-system/web:
      objects:
      - ConfigMap default/hosts
  cluster:
    ConfigMap default/hosts:
      apiVersion: v1
      data:
        api: www.shop.example
    ConfigMap flux-system/settings:
      apiVersion: v1
      data:
        DOMAIN: shop.example
    GitRepository flux-system/flux-system: {}
    Kustomization flux-system/root: {}
    Kustomization flux-system/web: {}
