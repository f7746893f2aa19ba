# deno-fmt-ignore-file
# Written by tests/external/switch/comparison_test.ts.
- commit: Add the applications
  applications:
    Application argocd/object:
      objects:
      - ConfigMap shop/object
    Application argocd/overlay:
      objects:
      - PodTemplate shop/web
    Application argocd/root:
      objects:
      - Application argocd/object
      - Application argocd/overlay
      - Application argocd/text
    Application argocd/text:
      objects:
      - ConfigMap shop/text
  cluster:
    Application argocd/object: {}
    Application argocd/overlay: {}
    Application argocd/root: {}
    Application argocd/text: {}
    ConfigMap shop/object:
      apiVersion: v1
      data:
        values: '{"a":"inline","b":{"c":"parameter"},"gone":"inline"}'
    ConfigMap shop/text:
      apiVersion: v1
      data:
        values: '{"a":"inline","b":{"c":"parameter"},"image":{"name":"inline","tag":"parameter"}}'
    Namespace shop:
      apiVersion: v1
    PodTemplate shop/web:
      apiVersion: v1
      metadata:
        labels:
          team: shop
          tier: back
      template:
        spec:
          containers:
          - image: other/web:v1
            name: web
          - image: job:v2@sha256:24a0c4b4a4c0eb97a1aabb8e29f18e917d05abfe1b7a7c07857230879ce7d3d3
            name: job
- commit: Override the values of all
  applications:
    Application argocd/object:
      objects:
      - ConfigMap shop/object
    Application argocd/overlay:
      objects:
      - PodTemplate shop/web
    Application argocd/root:
      objects:
      - Application argocd/object
      - Application argocd/overlay
      - Application argocd/text
    Application argocd/text:
      objects:
      - ConfigMap shop/text
  cluster:
    Application argocd/object: {}
    Application argocd/overlay: {}
    Application argocd/root: {}
    Application argocd/text: {}
    ConfigMap shop/object:
      apiVersion: v1
      data:
        values: '{"a":"inline","b":{"c":"parameter"},"f":"file"}'
    ConfigMap shop/text:
      apiVersion: v1
      data:
        values: '{"b":{"c":"parameter","e":"file"},"d":"file","image":{"tag":"parameter"}}'
    Namespace shop:
      apiVersion: v1
    PodTemplate shop/web:
      apiVersion: v1
      metadata:
        labels:
          app: overlay
          team: shop
          tier: back
      template:
        spec:
          containers:
          - image: mirror/web:v1
            name: web
          - image: job:v3
            name: job
- commit: Override the parameters of one
  applications:
    Application argocd/object:
      objects:
      - ConfigMap shop/object
    Application argocd/overlay:
      objects:
      - PodTemplate shop/web
    Application argocd/root:
      objects:
      - Application argocd/object
      - Application argocd/overlay
      - Application argocd/text
    Application argocd/text:
      objects:
      - ConfigMap shop/text
  cluster:
    Application argocd/object: {}
    Application argocd/overlay: {}
    Application argocd/root: {}
    Application argocd/text: {}
    ConfigMap shop/object:
      apiVersion: v1
      data:
        values: '{"a":"inline","b":{"c":"parameter"},"f":"file"}'
    ConfigMap shop/text:
      apiVersion: v1
      data:
        values: '{"a":"inline","hosts":[{"name":"shop","tls":true},{"name":"b"}],"image":{"name":"inline","tag":"inline"},"replicas":3,"version":"3"}'
    Namespace shop:
      apiVersion: v1
    PodTemplate shop/web:
      apiVersion: v1
      metadata:
        labels:
          app: overlay
          team: shop
          tier: back
      template:
        spec:
          containers:
          - image: mirror/web:v1
            name: web
          - image: job:v3
            name: job
- commit: Override the settings of another tool
  applications:
    Application argocd/object:
      objects:
      - ConfigMap shop/object
    Application argocd/overlay:
      objects: []
      refusal: 'Failed to load target state: failed to generate manifest for source 1 of 1: error getting app source type: multiple application sources defined: Kustomize,Helm'
    Application argocd/root:
      objects:
      - Application argocd/object
      - Application argocd/overlay
      - Application argocd/text
    Application argocd/text:
      objects:
      - ConfigMap shop/text
  cluster:
    Application argocd/object: {}
    Application argocd/overlay: {}
    Application argocd/root: {}
    Application argocd/text: {}
    ConfigMap shop/object:
      apiVersion: v1
      data:
        values: '{"a":"inline","b":{"c":"parameter"},"f":"file"}'
    ConfigMap shop/text:
      apiVersion: v1
      data:
        values: '{"a":"inline","hosts":[{"name":"shop","tls":true},{"name":"b"}],"image":{"name":"inline","tag":"inline"},"replicas":3,"version":"3"}'
    Namespace shop:
      apiVersion: v1
    PodTemplate shop/web:
      apiVersion: v1
      metadata:
        labels:
          app: overlay
          team: shop
          tier: back
      template:
        spec:
          containers:
          - image: mirror/web:v1
            name: web
          - image: job:v3
            name: job
