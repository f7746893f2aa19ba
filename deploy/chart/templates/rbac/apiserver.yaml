{{- $name := include "convoy.fullname" . }}
{{ include "convoy.boundRole" (dict "root" . "component" "apiserver" "namespace" .Release.Namespace) }}
rules:
  # RBAC cannot limit create to a name.
  - apiGroups: [""]
    resources: [secrets]
    verbs: [create]
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get, update]
    resourceNames:
      - {{ $name }}-keys
      {{- if eq .Values.mode "standalone" }}
      {{- range list "admin" "controller-manager" "observer" }}
      - {{ $name }}-{{ . }}-kubeconfig
      {{- end }}
      {{- end }}
{{- if eq .Values.mode "aggregated" }}
  # Each observer shard has its own Leases for its heartbeats and its address, so their names are not known in advance.
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [get, list]
{{ include "convoy.boundRole" (dict "root" . "component" "apiserver") }}
rules:
  - apiGroups: [apiregistration.k8s.io]
    resources: [apiservices]
    verbs: [get, patch, delete]
    resourceNames: [{{ include "convoy.apiService" . }}]
  - apiGroups: [""]
    resources: [namespaces, secrets]
    verbs: [get, list, watch]
  - apiGroups: [""]
    resources: [configmaps]
    verbs: [get]
  - apiGroups: [""]
    resources: [events]
    verbs: [create, patch]
{{ include "convoy.binding" (dict "root" . "component" "apiserver" "role" "system:auth-delegator") }}
{{ include "convoy.binding" (dict "root" . "component" "apiserver" "namespace" "kube-system" "role" "extension-apiserver-authentication-reader") }}
{{- end }}
