# deno-fmt-ignore-file
# Written by tests/external/switch/comparison_test.ts.
- commit: Add the sets
  applications:
    Application argocd/feature-add-new:
      objects:
      - ConfigMap default/feature-add-new
    Application argocd/root:
      objects:
      - ApplicationSet argocd/functions
      - ApplicationSet argocd/strict
    Application argocd/strict:
      objects:
      - ConfigMap default/strict
    ApplicationSet argocd/functions:
      objects: []
    ApplicationSet argocd/strict:
      objects: []
  cluster:
    Application argocd/feature-add-new: {}
    Application argocd/root: {}
    Application argocd/strict: {}
    ApplicationSet argocd/functions: {}
    ApplicationSet argocd/strict: {}
    ConfigMap default/feature-add-new:
      apiVersion: v1
      data:
        values: '{"defined":"80=80;443=443;","escaped":"{{ .Values.normalize }} }} .a.b.","formats":"\"on\": \"yes\"\nports:\n- 80\n- 443\nzone: b {\"on\":\"yes\",\"ports\":[80,443],\"zone\":\"b\"} map[on:yes ports:[80 443] zone:b]","key-b":1,"missing":"\u003cno value\u003e \u003cno value\u003e x \u003cno value\u003e b","normalize":"feature-add-new.thing--for-the-shop FEATURE-ADD-NEW.THING--FOR-THE-SHOP x!","numbers":"1.2e+07 12000000 443 unset","parsed":"[1 x] 2 {\"b\":1}","slugify":"feature-add-new-thing-for-the-shop feature-add feature-add-ne \"fea\"","version":"2 -1 b"}'
    ConfigMap default/strict:
      apiVersion: v1
      data:
        values: '{"guarded":"x false","present":"\"\" x false xstrict","version":"2 -1"}'
