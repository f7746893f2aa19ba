{{/* The flags of the API server, as a YAML list. */}}
{{- define "convoy.apiserverArgs" -}}
{{- $name := include "convoy.fullname" . -}}
{{- $serviceHost := printf "%s-apiserver.%s.svc" $name .Release.Namespace -}}
{{- $clusterIP := .Values.apiserver.service.clusterIP -}}
{{- $ports := include "convoy.apiserverPorts" . | fromYaml -}}
- --listen={{ include "convoy.host" .Values.listenAddress }}:{{ $ports.https }}
- --keys-secret={{ $name }}-keys
{{- /* Keeps the administrator's credentials off the persistent volume. */}}
- --kubeconfig-out=/tmp/kubeconfig
{{- range concat (list $serviceHost $clusterIP) (.Values.apiserver.tlsSANs | default list) | compact }}
- {{ printf "--tls-san=%s" . | quote }}
{{- end }}
{{- if .Values.encryption.enabled }}
- --encrypt
{{- end }}
{{- if .Values.localCluster.enabled }}
- --local-cluster={{ .Values.localCluster.name }}
{{- end }}

{{- if eq .Values.mode "aggregated" }}
- --aggregated
- --api-service={{ include "convoy.apiService" . }}
{{- else }}
- --advertise-url=https://{{ include "convoy.host" ($clusterIP | default $serviceHost) }}
{{- range list "admin" "controller-manager" "observer" }}
- --issue-secret={{ . }}={{ $name }}-{{ . }}-kubeconfig
{{- end }}
{{- end }}

{{- if (.Values.ui).url }}
- --ui-listen={{ include "convoy.host" .Values.listenAddress }}:{{ $ports.ui }}
{{- end }}
{{- if include "convoy.auditsUi" . }}
- --audit-log-path=-
- --audit-policy-file=/etc/convoy/ui-audit/policy.yaml
{{- end }}
{{- if ((.Values.ui).oidc).issuerUrl }}
{{- /* The defaults are repeated, because `helm upgrade --reuse-values` ignores those of a newer chart. */}}
{{- $oidc := .Values.ui.oidc }}
- {{ printf "--oidc-issuer-url=%s" $oidc.issuerUrl | quote }}
- {{ printf "--oidc-client-id=%s" $oidc.clientId | quote }}
- {{ dig "usernameClaim" "email" $oidc | printf "--oidc-username-claim=%s" | quote }}
- {{ dig "usernamePrefix" "oidc:" $oidc | default "-" | printf "--oidc-username-prefix=%s" | quote }}
{{- with dig "groupsClaim" "groups" $oidc }}
- {{ printf "--oidc-groups-claim=%s" . | quote }}
{{- end }}
{{- with dig "groupsPrefix" "oidc:" $oidc }}
- {{ printf "--oidc-groups-prefix=%s" . | quote }}
{{- end }}
{{- range dig "extraScopes" (list "offline_access") $oidc }}
- {{ printf "--oidc-extra-scope=%s" . | quote }}
{{- end }}
{{- with $oidc.scopes }}
- {{ join "," . | printf "--oidc-scopes=%s" | quote }}
{{- end }}
{{- range $claim, $value := $oidc.requiredClaims }}
- {{ printf "--oidc-required-claim=%s=%s" $claim $value | quote }}
{{- end }}
{{- if $oidc.existingSecret }}
- --oidc-client-secret-file=/etc/convoy/oidc/client-secret
{{- end }}
{{- end }}

{{- with .Values.etcd }}
{{- if .endpoints }}
{{- /* Keeps serving until the Service sends requests only to the other replicas. */}}
- --shutdown-delay=5
- --storage=etcd:{{ join "," .endpoints }}
- {{ printf "--etcd-prefix=%s" .prefix | quote }}
{{- end }}
{{- if .tls.caSecret }}
- --etcd-cafile=/etc/convoy/etcd-ca/ca.crt
{{- end }}
{{- if .tls.clientSecret }}
- --etcd-certfile=/etc/convoy/etcd-client/tls.crt
- --etcd-keyfile=/etc/convoy/etcd-client/tls.key
{{- end }}
{{- with .tls.serverName }}
- {{ printf "--etcd-server-name=%s" . | quote }}
{{- end }}
{{- with .auth.username }}
- {{ printf "--etcd-user=%s" . | quote }}
- --etcd-password-file=/etc/convoy/etcd-auth/password
{{- end }}
{{- end }}
{{- end }}

{{/*
Not empty if the chart turns on the audit log. The shared UI's requests do not pass through kube-apiserver, so the host's
audit log lacks them. An audit log that is set in extraArgs records them too, and takes precedence.
*/}}
{{- define "convoy.auditsUi" -}}
{{- $hasOwnLog := .Values.apiserver.extraArgs | default list | join " " | contains "--audit-log-path" -}}
{{- if and (.Values.ui).url (eq .Values.mode "aggregated") (not $hasOwnLog) }}true{{ end -}}
{{- end }}
