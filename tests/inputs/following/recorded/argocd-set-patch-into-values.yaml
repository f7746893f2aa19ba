# deno-fmt-ignore-file
# Written by tests/external/switch/comparison_test.ts.
- commit: Add the sets
  applications:
    Application argocd/root:
      objects:
      - ApplicationSet argocd/list
      - ApplicationSet argocd/map
      - ApplicationSet argocd/scalar
    Application argocd/scalar:
      objects:
      - ConfigMap default/scalar
    ApplicationSet argocd/list:
      objects: []
      refusal: 'error while applying templatePatch template to json "{\"spec\":{\"source\":{\"helm\":{\"valuesObject\":{\"ports\":[443]}}}}}": unable to find api field in struct RawExtension for the json field "ports"'
    ApplicationSet argocd/map:
      objects: []
      refusal: 'error while applying templatePatch template to json "{\"spec\":{\"source\":{\"helm\":{\"valuesObject\":{\"image\":{\"tag\":\"v2\"}}}}}}": unable to find api field in struct RawExtension for the json field "image"'
    ApplicationSet argocd/scalar:
      objects: []
  cluster:
    Application argocd/root: {}
    Application argocd/scalar: {}
    ApplicationSet argocd/list: {}
    ApplicationSet argocd/map: {}
    ApplicationSet argocd/scalar: {}
    ConfigMap default/scalar:
      apiVersion: v1
      data:
        values: '{"image":{"name":"web"},"other":{"a":1},"ports":[80],"size":2}'
