/** Inputs for comparing Convoy's renders with Helm and Kustomize in render_test.ts. @module */
import type { RenderSettings } from "../../../shared/render/pipeline/mod.ts";

/** Values for each chart in tests/inputs. `base` applies to every variant and makes the output deterministic. */
export const CHARTS: Record<string, { base: string; variants: Record<string, string> }> = {
  database: {
    base: "password: dummy\nencryptionKey: dummy\n",
    variants: {
      "a larger size": "replicas: 3\nstorage: 1.5Ti\n",
      "ambiguous scalars": 'user: "no"\npodAnnotations: {on: "off", version: "012", release: "1e3"}\n',
    },
  },
  operator: {
    base: "generateCertificate: false\n",
    variants: {
      "a disabled subchart": "external: {enabled: false}\n",
      "global and subchart values": "global: {domain: example.org}\ninternal: {ttl: null}\nexternal: {ttl: 3600000}\n",
    },
  },
  web: {
    base: "versionLabel: v1\n",
    variants: {
      "a DaemonSet": "kind: DaemonSet\ntolerations: [{key: a, operator: Exists, tolerationSeconds: 3600000}]\n",
      "autoscaling": "autoscaling: {enabled: true, maxReplicas: 11}\nminAvailable: 1\n",
      "removed defaults": "ports: {http: null, dns: 53, ssh: 2222}\nresources: {requests: null}\n",
      "templates in values": `extraObjects:
- |
  apiVersion: v1
  kind: ConfigMap
  metadata: {name: '{{ template "web.configName" . }}-extra'}
`,
    },
  },
};

/** Settings of `spec.render.kustomize` for the base in tests/inputs. */
export const KUSTOMIZE_SETTINGS: Record<string, NonNullable<RenderSettings["kustomize"]>> = {
  "a prefix": { namePrefix: "a-" },
  "a suffix": { nameSuffix: "-z" },
  "another tag": { images: [{ name: "registry.example.com/shop", newTag: "v9" }] },
  "a component": { components: ["../components/replicated"] },
  "all settings": {
    components: ["../components/metrics", "../components/replicated"],
    namePrefix: "a-",
    nameSuffix: "-z",
    images: [{ name: "registry.example.com/shop", newName: "other/shop", digest: `sha256:${"0".repeat(64)}` }],
  },
};

/** A chart that prints its values and built-in objects. */
export const VALUES = {
  chart: `int: 3600000
big: 9007199254740993
float: 0.10
octal: 0644
word: on
quoted: "on"
date: 2024-01-02
time: 12:30:00
none: null
gone: 1
map: {b: 2, a: 1, c: {d: [1, 2.50, "3"]}}
list: [1, two, 3.0]
`,
  files: [
    "map: {b: null, z: 1000000, y: 1e3}\ngone: null\nextra: {when: 2024-01-02T03:04:05Z}\n",
    "list: []\nmap: {c: {d: [4]}}\n---\nsecond: document\n",
  ],
  template: `apiVersion: v1
kind: ConfigMap
metadata: {name: values}
data:
{{- range $key, $value := omit .Values "global" }}
  {{ $key }}: {{ $value | quote }}
  {{ $key }}-json: {{ toJson $value | quote }}
  {{ $key }}-kind: {{ kindOf $value }}
  {{ $key }}-yaml: |
    {{- toYaml $value | nindent 4 }}
{{- end }}
  sum: {{ add .Values.int 1 | quote }}
  keys: {{ keys .Values.map | sortAlpha | join "," }}
  hash: {{ .Values | toJson | sha256sum }}
  bare: {{ .Values.int }}
  release: {{ toJson .Release | quote }}
  chart: {{ toJson .Chart | quote }}
  template: {{ toJson .Template | quote }}
  kube: {{ toJson .Capabilities.KubeVersion | quote }}
  added: {{ .Capabilities.APIVersions.Has "demo.example/v1/Thing" | quote }}
  zone: {{ dateInZone "15:04 MST" (toDate "2006-01-02" "2024-07-01") "Europe/Berlin" | quote }}
`,
  /** Lines to append to `template`. They are separate because their output depends on Helm's minor version. */
  versioned: `  helm: {{ .Capabilities.HelmVersion.Version }} {{ .Capabilities.HelmVersion.KubeClientVersion }}
  versions: {{ without .Capabilities.APIVersions "" | sortAlpha | join " " }}
`,
};
