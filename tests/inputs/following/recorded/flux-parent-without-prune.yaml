# deno-fmt-ignore-file
# Written by tests/external/switch/comparison_test.ts.
- commit: Add the chart
  applications:
    HelmRelease flux-system/dns:
      objects:
      - ConfigMap flux-system/dns
    Kustomization flux-system/dns:
      objects:
      - HelmRelease flux-system/dns
    Kustomization flux-system/platform:
      objects:
      - ConfigMap flux-system/stay
      - Kustomization flux-system/dns
    Kustomization flux-system/root:
      objects:
      - Kustomization flux-system/platform
  cluster:
    ConfigMap flux-system/dns:
      apiVersion: v1
      data:
        tag: v1
    ConfigMap flux-system/stay:
      apiVersion: v1
      data:
        tag: v1
    GitRepository flux-system/flux-system: {}
    HelmRelease flux-system/dns: {}
    Kustomization flux-system/dns: {}
    Kustomization flux-system/platform: {}
    Kustomization flux-system/root: {}
- commit: Remove the Kustomization and its folder
  applications:
    HelmRelease flux-system/dns:
      objects:
      - ConfigMap flux-system/dns
    Kustomization flux-system/dns:
      objects:
      - HelmRelease flux-system/dns
      refusal: 'kustomization path not found: stat FILE: no such file or directory'
    Kustomization flux-system/platform:
      objects:
      - ConfigMap flux-system/stay
    Kustomization flux-system/root:
      objects:
      - Kustomization flux-system/platform
  cluster:
    ConfigMap flux-system/dns:
      apiVersion: v1
      data:
        tag: v1
    ConfigMap flux-system/stay:
      apiVersion: v1
      data:
        tag: v1
    GitRepository flux-system/flux-system: {}
    HelmRelease flux-system/dns: {}
    Kustomization flux-system/dns: {}
    Kustomization flux-system/platform: {}
    Kustomization flux-system/root: {}
