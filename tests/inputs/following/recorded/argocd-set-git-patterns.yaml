# deno-fmt-ignore-file
# Written by tests/external/switch/comparison_test.ts.
- commit: Add the sets
  applications:
    Application argocd/file-hidden:
      objects:
      - ConfigMap default/file-hidden
    Application argocd/file-nested:
      objects:
      - ConfigMap default/file-nested
    Application argocd/file-one:
      objects:
      - ConfigMap default/file-one
    Application argocd/file-plain:
      objects:
      - ConfigMap default/file-plain
    Application argocd/file-shop:
      objects:
      - ConfigMap default/file-shop
    Application argocd/file-two:
      objects:
      - ConfigMap default/file-two
    Application argocd/folder-shop-1:
      objects:
      - ConfigMap default/folder-shop-1
    Application argocd/folder-team:
      objects:
      - ConfigMap default/folder-team
    Application argocd/root:
      objects:
      - ApplicationSet argocd/files
      - ApplicationSet argocd/folders
    ApplicationSet argocd/files:
      objects: []
    ApplicationSet argocd/folders:
      objects: []
  cluster:
    Application argocd/file-hidden: {}
    Application argocd/file-nested: {}
    Application argocd/file-one: {}
    Application argocd/file-plain: {}
    Application argocd/file-shop: {}
    Application argocd/file-two: {}
    Application argocd/folder-shop-1: {}
    Application argocd/folder-team: {}
    Application argocd/root: {}
    ApplicationSet argocd/files: {}
    ApplicationSet argocd/folders: {}
    ConfigMap default/file-hidden:
      apiVersion: v1
      data:
        values: '{"data":"{{app.size}} {{app.ratio}} {{app.on}} {{app.true}} {{app.none}} {{app.ports.1}} {{app}}","path":"config/.hidden .hidden app.yaml .hidden/app.yaml"}'
    ConfigMap default/file-nested:
      apiVersion: v1
      data:
        values: '{"data":"{{app.size}} {{app.ratio}} {{app.on}} {{app.true}} {{app.none}} {{app.ports.1}} {{app}}","path":"other/a a nested.json a/nested.json"}'
    ConfigMap default/file-one:
      apiVersion: v1
      data:
        values: '{"data":"{{app.size}} {{app.ratio}} {{app.on}} {{app.true}} {{app.none}} {{app.ports.1}} {{app}}","path":"config/team/deep team list.yaml deep/list.yaml"}'
    ConfigMap default/file-plain:
      apiVersion: v1
      data:
        values: '{"data":"{{app.size}} {{app.ratio}} {{app.on}} {{app.true}} {{app.none}} {{app.ports.1}} {{app}}","path":"plain {{path[1]}} any.txt plain/any.txt"}'
    ConfigMap default/file-shop:
      apiVersion: v1
      data:
        values: '{"data":"1.2e+07 1.5 {{app.on}} true \u003cnil\u003e 443 {{app}}","path":"config/Shop_1 Shop_1 app.yaml Shop_1/app.yaml"}'
    ConfigMap default/file-two:
      apiVersion: v1
      data:
        values: '{"data":"{{app.size}} {{app.ratio}} {{app.on}} {{app.true}} {{app.none}} {{app.ports.1}} {{app}}","path":"config/team/deep team list.yaml deep/list.yaml"}'
    ConfigMap default/folder-shop-1:
      apiVersion: v1
      data:
        values: '{"path":"{\"basename\":\"Shop_1\",\"basenameNormalized\":\"shop-1\",\"path\":\"config/Shop_1\",\"segments\":[\"config\",\"Shop_1\"]}"}'
    ConfigMap default/folder-team:
      apiVersion: v1
      data:
        values: '{"path":"{\"basename\":\"team\",\"basenameNormalized\":\"team\",\"path\":\"config/team\",\"segments\":[\"config\",\"team\"]}"}'
