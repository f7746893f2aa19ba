/** A root chart that generates a Release of the chart `app` for each file in `hub/tags/`, with that file as its values. @module */
import { API_VERSION } from "../../../shared/api/mod.ts";
import type { Files } from "./commit_cases.ts";

const POD = "{restartPolicy: Never, containers: [{name: c, image: job}]}";

export const tag = (name: string, values: object): Files => ({ [`hub/tags/${name}`]: JSON.stringify(values) });

/** The values `jobs` and `schedule` set two CronJobs, `hook` adds a migration, and `error` fails the render. */
export const APP_CHART: Files = {
  "app/Chart.yaml": "{apiVersion: v2, name: app, version: 1.0.0}",
  "app/values.yaml": "{tag: 1, jobs: job}",
  "app/templates/all.yaml": `{{ with .Values.error }}{{ fail . }}{{ end }}
apiVersion: apps/v1
kind: Deployment
metadata: {name: "{{ .Release.Name }}"}
spec:
  selector: {matchLabels: {app: "{{ .Release.Name }}"}}
  template:
    metadata: {labels: {app: "{{ .Release.Name }}"}}
    spec: {containers: [{name: c, image: "img:{{ .Values.tag }}"}]}
{{ range list "a" "b" }}
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: "{{ $.Release.Name }}-{{ $.Values.jobs }}-{{ . }}"}
spec: {schedule: "0 0 * * *", jobTemplate: {spec: {template: {spec: ${POD}}}}}
{{ end }}
{{ if .Values.hook }}
---
apiVersion: batch/v1
kind: Job
metadata: {name: migrate, annotations: {helm.sh/hook: pre-upgrade}}
spec: {template: {spec: ${POD}}}
{{ end }}`,
};

export const GENERATING_ROOT: Files = {
  ...APP_CHART,
  ...tag("cart", {}),
  ...tag("pay", {}),
  "hub/Chart.yaml": "{apiVersion: v2, name: hub, version: 1.0.0}",
  "hub/templates/releases.yaml": `{{ range $path, $_ := .Files.Glob "tags/*" }}
---
apiVersion: ${API_VERSION}
kind: Release
metadata: {name: "{{ base $path }}"}
spec:
  cluster: {name: c1}
  source: {git: {repository: apps, path: app}}
  timeout: 10s
  remediation: {retries: 2}
  render: {type: Helm, targetNamespace: default, helm: {values: {{ $.Files.Get $path }} } }
{{ end }}`,
};
