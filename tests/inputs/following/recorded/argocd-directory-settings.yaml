# deno-fmt-ignore-file
# Written by tests/external/switch/comparison_test.ts.
- commit: Add the applications
  applications:
    Application argocd/deep:
      objects:
      - ConfigMap deep/a
      - ConfigMap deep/b
      - ConfigMap deep/c
      - ConfigMap deep/d
      - ConfigMap deep/e
    Application argocd/flat:
      objects:
      - ConfigMap flat/a
      - ConfigMap flat/b
    Application argocd/root:
      objects:
      - Application argocd/deep
      - Application argocd/flat
      - Application argocd/selected
    Application argocd/selected:
      objects:
      - ConfigMap selected/a
      - ConfigMap selected/d
      - ConfigMap selected/e
  cluster:
    Application argocd/deep: {}
    Application argocd/flat: {}
    Application argocd/root: {}
    Application argocd/selected: {}
    ConfigMap deep/a:
      apiVersion: v1
      data:
        file: a
    ConfigMap deep/b:
      apiVersion: v1
    ConfigMap deep/c:
      apiVersion: v1
      data:
        file: c
    ConfigMap deep/d:
      apiVersion: v1
      data:
        file: d
    ConfigMap deep/e:
      apiVersion: v1
      data:
        file: e
    ConfigMap flat/a:
      apiVersion: v1
      data:
        file: a
    ConfigMap flat/b:
      apiVersion: v1
    ConfigMap selected/a:
      apiVersion: v1
      data:
        file: a
    ConfigMap selected/d:
      apiVersion: v1
      data:
        file: d
    ConfigMap selected/e:
      apiVersion: v1
      data:
        file: e
    Namespace deep:
      apiVersion: v1
    Namespace flat:
      apiVersion: v1
    Namespace selected:
      apiVersion: v1
