# deno-fmt-ignore-file
# Written by tests/external/switch/comparison_test.ts.
- commit: Add the applications
  applications:
    Application argocd/both-values:
      objects:
      - ConfigMap both-values/other
    Application argocd/file-parameter:
      objects:
      - ConfigMap file-parameter/file-parameter
    Application argocd/files:
      objects:
      - ConfigMap files/files
    Application argocd/parameters:
      objects:
      - ConfigMap parameters/parameters
    Application argocd/release:
      objects:
      - ConfigMap release/release
    Application argocd/root:
      objects:
      - Application argocd/both-values
      - Application argocd/file-parameter
      - Application argocd/files
      - Application argocd/parameters
      - Application argocd/release
      - Application argocd/two-sources
    Application argocd/two-sources:
      objects:
      - ConfigMap two-sources/two-sources
  cluster:
    Application argocd/both-values: {}
    Application argocd/file-parameter: {}
    Application argocd/files: {}
    Application argocd/parameters: {}
    Application argocd/release: {}
    Application argocd/root: {}
    Application argocd/two-sources: {}
    ConfigMap both-values/other:
      apiVersion: v1
      data:
        values: '{"tag":"object"}'
    ConfigMap file-parameter/file-parameter:
      apiVersion: v1
      data:
        values: '{"note":"Hello\n","tag":"v1"}'
    ConfigMap files/files:
      apiVersion: v1
      data:
        values: '{"tag":"v2"}'
    ConfigMap parameters/parameters:
      apiVersion: v1
      data:
        values: '{"count":"010","hosts":"a,b","items":[null,{"name":"parameters"}],"list":["a","b"],"text":"true"}'
    ConfigMap release/release:
      apiVersion: v1
      data:
        cluster: 31 true
        release: true 1 release
    ConfigMap two-sources/two-sources:
      apiVersion: v1
      data:
        values: '{"tag":"v2"}'
    Namespace both-values:
      apiVersion: v1
    Namespace file-parameter:
      apiVersion: v1
    Namespace files:
      apiVersion: v1
    Namespace parameters:
      apiVersion: v1
    Namespace release:
      apiVersion: v1
    Namespace two-sources:
      apiVersion: v1
- commit: Change the files that they read
  applications:
    Application argocd/both-values:
      objects:
      - ConfigMap both-values/other
    Application argocd/file-parameter:
      objects:
      - ConfigMap file-parameter/file-parameter
    Application argocd/files:
      objects:
      - ConfigMap files/files
    Application argocd/parameters:
      objects:
      - ConfigMap parameters/parameters
    Application argocd/release:
      objects:
      - ConfigMap release/release
    Application argocd/root:
      objects:
      - Application argocd/both-values
      - Application argocd/file-parameter
      - Application argocd/files
      - Application argocd/parameters
      - Application argocd/release
      - Application argocd/two-sources
    Application argocd/two-sources:
      objects:
      - ConfigMap two-sources/two-sources
  cluster:
    Application argocd/both-values: {}
    Application argocd/file-parameter: {}
    Application argocd/files: {}
    Application argocd/parameters: {}
    Application argocd/release: {}
    Application argocd/root: {}
    Application argocd/two-sources: {}
    ConfigMap both-values/other:
      apiVersion: v1
      data:
        values: '{"tag":"object"}'
    ConfigMap file-parameter/file-parameter:
      apiVersion: v1
      data:
        values: '{"note":"Goodbye\n","tag":"v1"}'
    ConfigMap files/files:
      apiVersion: v1
      data:
        values: '{"found":true,"tag":"v3"}'
    ConfigMap parameters/parameters:
      apiVersion: v1
      data:
        values: '{"count":"010","hosts":"a,b","items":[null,{"name":"parameters"}],"list":["a","b"],"text":"true"}'
    ConfigMap release/release:
      apiVersion: v1
      data:
        cluster: 31 true
        release: true 1 release
    ConfigMap two-sources/two-sources:
      apiVersion: v1
      data:
        values: '{"tag":"v3"}'
    Namespace both-values:
      apiVersion: v1
    Namespace file-parameter:
      apiVersion: v1
    Namespace files:
      apiVersion: v1
    Namespace parameters:
      apiVersion: v1
    Namespace release:
      apiVersion: v1
    Namespace two-sources:
      apiVersion: v1
