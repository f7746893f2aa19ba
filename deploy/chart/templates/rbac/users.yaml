{{- /* A cluster has at most one aggregated installation, so these names are fixed. */}}
{{- if eq .Values.mode "aggregated" }}
{{- range $level := list "view" "edit" }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: convoy:{{ $level }}
  labels:
    {{- include "convoy.labels" $ | nindent 4 }}
    {{- if $.Values.rbac.aggregateToDefaultRoles }}
    rbac.authorization.k8s.io/aggregate-to-{{ $level }}: "true"
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
    {{- end }}
rules:
  - apiGroups: [convoy.kumodo.io]
    resources:
      - releaseinventories
      - healthrules
      - grants
      - releases/source
      - releasesets/source
      {{- range list "releases" "releasesets" "clusters" "gitrepositories" "helmregistries" "ociregistries" "notifications" }}
      - {{ . }}
      - {{ . }}/status
      {{- end }}
    verbs: [get, list, watch]
  {{- if eq $level "edit" }}
  # Renders and Plans can contain Secret data.
  - apiGroups: [convoy.kumodo.io]
    resources: [renders, plans]
    verbs: [get, list, watch]
  - apiGroups: [convoy.kumodo.io]
    resources: [releases/render, releases/values, releases/diff, releasesets/diff, plans/diff]
    verbs: [get]
  - apiGroups: [convoy.kumodo.io]
    resources: [releases/objects, releases/log]
    verbs: [get]
  # Renders, inventories and status are omitted, because they determine what Convoy applies and deletes.
  - apiGroups: [convoy.kumodo.io]
    resources: [releases, releasesets, clusters, gitrepositories, helmregistries, ociregistries, notifications, plans]
    verbs: [create, update, patch, delete, deletecollection]
  - apiGroups: [convoy.kumodo.io]
    resources: [releases/sync, releases/lifecycle, releasesets/approve, releasesets/sync]
    verbs: [create]
  - apiGroups: [convoy.kumodo.io]
    resources: [releases/pin, releases/mutations, releasesets/pin]
    verbs: [update, delete]
  - apiGroups: [convoy.kumodo.io]
    resources: [clusters/freeze-override]
    verbs: [use]
  {{- end }}
{{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: convoy:manage-grants
  labels:
    {{- include "convoy.labels" . | nindent 4 }}
    {{- if .Values.rbac.aggregateToDefaultRoles }}
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
    {{- end }}
rules:
  - apiGroups: [convoy.kumodo.io]
    resources: [grants]
    verbs: [create, update, patch, delete, deletecollection]
{{- end }}
