description: Go templates have Sprig, the functions of Argo CD, and the types and missing keys of its parameters.
tool: ArgoCD
anchors:
  - &spec
    project: default
    destination: { server: https://kubernetes.default.svc, namespace: default }
    syncPolicy: { automated: { prune: true } }
  - &source { repoURL: https://git.example/fleet, path: web, targetRevision: main }
commits:
  - message: Add the sets
    files:
      root/functions.yaml:
        apiVersion: argoproj.io/v1alpha1
        kind: ApplicationSet
        metadata: { name: functions, namespace: argocd }
        spec:
          goTemplate: true
          generators:
            - list:
                elements:
                  - name: Feature/Add_new.thing--for the Shop
                    count: 12000000
                    enabled: false
                    json: '["a", {"b": 1}]'
                    text: "a: { b: [1, x] }"
                    settings: { zone: b, ports: [80, 443], empty: null, "on": "yes" }
          template:
            metadata: { name: "{{ .name | slugify 20 }}" }
            spec:
              <<: *spec
              source:
                <<: *source
                helm:
                  valuesObject:
                    normalize: '{{ normalize .name }} {{ .name | normalize | upper }} {{ printf "%s!" (normalize "-Ü.x-") }}'
                    slugify: "{{ slugify .name }} {{ slugify 11 .name }} {{ .name | slugify 14 false }} {{ slugify 3 true .name | quote }}"
                    missing: '{{ .absent }} {{ .absent.deeper.still }} {{ default "x" .absent.deeper }} {{ .settings.empty }} {{ $.settings.zone }}'
                    numbers: '{{ .count }} {{ int .count }} {{ index .settings.ports 1 }} {{ .enabled | default "unset" }}'
                    formats: "{{ toYaml .settings }} {{ toJson .settings }} {{ .settings }}"
                    parsed: '{{ (fromYaml .text).a.b }} {{ "[1, 2]" | fromYamlArray | len }} {{ fromJson .json | last | toJson }}'
                    version: '{{ $v := semver "1.2.3" }}{{ $v.Minor }} {{ $v.Compare (semver "2.0.0") }} {{ dig "settings" "zone" "" . }}'
                    escaped: '{{ `{{ .Values.normalize }}` }} {{/* lookup "x */}} {{- "}} .a.b" -}} .'
                    defined: '{{ define "pair" }}{{ . }}={{ . }}{{ end }}{{ range $i, $p := .settings.ports }}{{ template "pair" $p }};{{ end }}'
                    "key-{{ .settings.zone }}": 1
                    dropped: null
      root/strict.yaml:
        apiVersion: argoproj.io/v1alpha1
        kind: ApplicationSet
        metadata: { name: strict, namespace: argocd }
        spec:
          goTemplate: true
          goTemplateOptions: [missingkey=error]
          generators:
            - list: { elements: [{ name: strict, empty: "", none: null, nested: { Name: x, flag: false } }] }
          template:
            metadata: { name: "{{ .name }}" }
            spec:
              <<: *spec
              source:
                <<: *source
                helm:
                  valuesObject:
                    present: "{{ .empty | quote }} {{ .nested.Name }} {{ .nested.flag }} {{ with .nested }}{{ .Name }}{{ $.name }}{{ end }}"
                    guarded: '{{ if hasKey . "absent" }}{{ .absent }}{{ end }}{{ index . "absent" | default "x" }} {{ and false .absent }}'
                    version: '{{ $v := semver "1.2.3" }}{{ $v.Minor }} {{ $v.Compare (semver "2.0.0") }}'
      web/Chart.yaml: { apiVersion: v2, name: web, version: 1.0.0 }
      web/templates/config.yaml: |
        apiVersion: v1
        kind: ConfigMap
        metadata:
          name: {{ .Release.Name }}
        data:
          values: {{ toJson .Values | quote }}
