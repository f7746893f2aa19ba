# deno-fmt-ignore-file
# Written by tests/external/switch/comparison_test.ts.
- commit: Add the applications
  applications:
    Application argocd/root:
      objects:
      - Application argocd/stay
      - Application argocd/web
    Application argocd/stay:
      objects:
      - ConfigMap default/stay
    Application argocd/web:
      objects:
      - ConfigMap default/old
      - ConfigMap default/web
  cluster:
    Application argocd/root: {}
    Application argocd/stay: {}
    Application argocd/web: {}
    ConfigMap default/old:
      apiVersion: v1
      data:
        tag: v1
    ConfigMap default/stay:
      apiVersion: v1
      data:
        tag: v1
    ConfigMap default/web:
      apiVersion: v1
      data:
        tag: v1
- commit: Turn both on
  applications:
    Application argocd/root:
      objects:
      - Application argocd/stay
      - Application argocd/web
    Application argocd/stay:
      objects:
      - ConfigMap default/stay
    Application argocd/web:
      objects:
      - ConfigMap default/old
      - ConfigMap default/web
  cluster:
    Application argocd/root: {}
    Application argocd/stay: {}
    Application argocd/web: {}
    ConfigMap default/old:
      apiVersion: v1
      data:
        tag: v1
    ConfigMap default/stay:
      apiVersion: v1
      data:
        tag: v1
    ConfigMap default/web:
      apiVersion: v1
      data:
        tag: v1
- commit: Remove an object
  applications:
    Application argocd/root:
      objects:
      - Application argocd/stay
      - Application argocd/web
    Application argocd/stay:
      objects:
      - ConfigMap default/stay
    Application argocd/web:
      objects:
      - ConfigMap default/web
  cluster:
    Application argocd/root: {}
    Application argocd/stay: {}
    Application argocd/web: {}
    ConfigMap default/stay:
      apiVersion: v1
      data:
        tag: v1
    ConfigMap default/web:
      apiVersion: v1
      data:
        tag: v1
- commit: Remove the application
  applications:
    Application argocd/root:
      objects:
      - Application argocd/stay
    Application argocd/stay:
      objects:
      - ConfigMap default/stay
  cluster:
    Application argocd/root: {}
    Application argocd/stay: {}
    ConfigMap default/stay:
      apiVersion: v1
      data:
        tag: v1
