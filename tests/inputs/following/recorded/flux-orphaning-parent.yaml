# deno-fmt-ignore-file
# Written by tests/external/switch/comparison_test.ts.
- commit: Add the charts
  applications:
    HelmRelease flux-system/backup:
      objects:
      - ConfigMap flux-system/backup
    HelmRelease flux-system/disks:
      objects:
      - ConfigMap flux-system/disks
    Kustomization flux-system/root:
      objects:
      - ConfigMap flux-system/stay
      - Kustomization flux-system/storage
    Kustomization flux-system/storage:
      objects:
      - HelmRelease flux-system/backup
      - HelmRelease flux-system/disks
  cluster:
    ConfigMap flux-system/backup:
      apiVersion: v1
      data:
        tag: v1
    ConfigMap flux-system/disks:
      apiVersion: v1
      data:
        tag: v1
    ConfigMap flux-system/stay:
      apiVersion: v1
      data:
        tag: v1
    GitRepository flux-system/flux-system: {}
    HelmRelease flux-system/backup: {}
    HelmRelease flux-system/disks: {}
    Kustomization flux-system/root: {}
    Kustomization flux-system/storage: {}
- commit: Remove one chart
  applications:
    HelmRelease flux-system/disks:
      objects:
      - ConfigMap flux-system/disks
    Kustomization flux-system/root:
      objects:
      - ConfigMap flux-system/stay
      - Kustomization flux-system/storage
    Kustomization flux-system/storage:
      objects:
      - HelmRelease flux-system/disks
  cluster:
    ConfigMap flux-system/disks:
      apiVersion: v1
      data:
        tag: v1
    ConfigMap flux-system/stay:
      apiVersion: v1
      data:
        tag: v1
    GitRepository flux-system/flux-system: {}
    HelmRelease flux-system/disks: {}
    Kustomization flux-system/root: {}
    Kustomization flux-system/storage: {}
- commit: Remove the Kustomization
  applications:
    HelmRelease flux-system/disks:
      objects:
      - ConfigMap flux-system/disks
    Kustomization flux-system/root:
      objects:
      - ConfigMap flux-system/stay
  cluster:
    ConfigMap flux-system/disks:
      apiVersion: v1
      data:
        tag: v1
    ConfigMap flux-system/stay:
      apiVersion: v1
      data:
        tag: v1
    GitRepository flux-system/flux-system: {}
    HelmRelease flux-system/disks: {}
    Kustomization flux-system/root: {}
