{{- /* In standalone mode, Convoy's own API server grants the equivalent built-in roles. */}}
{{- if eq .Values.mode "aggregated" }}
{{ include "convoy.boundRole" (dict "root" . "component" "controller-manager") }}
rules:
  - apiGroups: [convoy.kumodo.io]
    resources: [releases, releasesets, releaseinventories, renders, healthrules, grants, clusters, gitrepositories, helmregistries, ociregistries, notifications]
    verbs: [get, list, watch]
  - apiGroups: [convoy.kumodo.io]
    resources: [releases, clusters]
    verbs: [update]
  - apiGroups: [convoy.kumodo.io]
    resources: [releases, releaseinventories, renders, gitrepositories]
    verbs: [create, patch, delete]
  - apiGroups: [convoy.kumodo.io]
    resources: [clusters/freeze-override]
    verbs: [use]
  - apiGroups: [convoy.kumodo.io]
    resources: [releases/status]
    verbs: [get, patch]
  - apiGroups: [convoy.kumodo.io]
    resources: [clusters/status, releasesets/status, gitrepositories/status, helmregistries/status, ociregistries/status, notifications/status, plans/status]
    verbs: [get, update]
  - apiGroups: [convoy.kumodo.io]
    resources: [plans]
    verbs: [get, list, watch, create, delete]
  # A plan is limited to the permissions of its requester.
  - apiGroups: [authorization.k8s.io]
    resources: [subjectaccessreviews]
    verbs: [create]
  - apiGroups: [""]
    resources: [secrets, configmaps, namespaces]
    verbs: [get, list, watch]
  - apiGroups: [convoy.kumodo.io]
    resources: [clusters/kubeconfig]
    verbs: [get]
  - apiGroups: [""]
    resources: [events]
    verbs: [create, patch, update]
  # For Releases with spec.hub.
  - apiGroups: [""]
    resources: [serviceaccounts]
    verbs: [impersonate]
    resourceNames: [convoy-gitops]
{{ include "convoy.boundRole" (dict "root" . "component" "observer") }}
rules:
  - apiGroups: [convoy.kumodo.io]
    resources: [releases, releasesets, releaseinventories, renders, healthrules, grants, clusters]
    verbs: [get, list, watch]
  - apiGroups: [convoy.kumodo.io]
    resources: [releases/status, releaseinventories]
    verbs: [get, patch]
  - apiGroups: [convoy.kumodo.io]
    resources: [releases/sync]
    verbs: [create]
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get, list, watch]
  - apiGroups: [convoy.kumodo.io]
    resources: [clusters/kubeconfig]
    verbs: [get]
  - apiGroups: [""]
    resources: [events]
    verbs: [create, patch, update]
  # For Releases with spec.hub.
  - apiGroups: [""]
    resources: [serviceaccounts]
    verbs: [impersonate]
    resourceNames: [convoy-gitops]
{{- range list "controller-manager" "observer" }}
{{ include "convoy.boundRole" (dict "root" $ "component" . "namespace" $.Release.Namespace) }}
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [get, create, update, patch]
  {{- if eq . "controller-manager" }}
  # For the heartbeats of the observer's shards.
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [list]
  # For the key that authenticates artifact downloads.
  - apiGroups: [""]
    resources: [secrets]
    verbs: [create]
  {{- end }}
{{- end }}
{{- end }}
