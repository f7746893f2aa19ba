# deno-fmt-ignore-file
# Written by tests/external/switch/comparison_test.ts.
- commit: Add the applications
  applications:
    Application argocd/images:
      objects:
      - Deployment images/old-web
    Application argocd/labels:
      objects:
      - Deployment labels/old-web
    Application argocd/names:
      objects:
      - Deployment names/new-web-x
    Application argocd/patches:
      objects:
      - Deployment patches/old-web
    Application argocd/root:
      objects:
      - Application argocd/images
      - Application argocd/labels
      - Application argocd/names
      - Application argocd/patches
  cluster:
    Application argocd/images: {}
    Application argocd/labels: {}
    Application argocd/names: {}
    Application argocd/patches: {}
    Application argocd/root: {}
    Deployment images/old-web:
      apiVersion: apps/v1
      spec:
        replicas: 2
        selector:
          matchLabels:
            app: web
        template:
          metadata:
            labels:
              app: web
          spec:
            containers:
            - image: web:v3
              name: main
    Deployment labels/old-web:
      apiVersion: apps/v1
      metadata:
        annotations:
          application: labels
        labels:
          team: shop
      spec:
        selector:
          matchLabels:
            app: web
        template:
          metadata:
            annotations:
              application: labels
            labels:
              app: web
          spec:
            containers:
            - image: registry.example/web:v2
              name: main
    Deployment names/new-web-x:
      apiVersion: apps/v1
      spec:
        selector:
          matchLabels:
            app: web
        template:
          metadata:
            labels:
              app: web
          spec:
            containers:
            - image: registry.example/web:v2
              name: main
    Deployment patches/old-web:
      apiVersion: apps/v1
      spec:
        selector:
          matchLabels:
            app: web
        template:
          metadata:
            labels:
              app: web
          spec:
            containers:
            - image: patched
              name: main
    Namespace images:
      apiVersion: v1
    Namespace labels:
      apiVersion: v1
    Namespace names:
      apiVersion: v1
    Namespace patches:
      apiVersion: v1
