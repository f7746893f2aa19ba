{{- /*
Records where the data is, and rejects an upgrade that would look for it elsewhere. The mode decides where Secrets are
stored, and the name prefix selects the encryption key.
*/}}
{{- $store := "a temporary volume" }}
{{- if .Values.etcd.endpoints }}
  {{- $store = printf "etcd prefix %s" .Values.etcd.prefix }}
{{- else if .Values.persistence.enabled }}
  {{- $store = printf "PersistentVolumeClaim %s" (include "convoy.claimName" .) }}
{{- end }}
{{- $keys := printf "%s-keys" (include "convoy.fullname" .) }}
{{- $record := dict "store" $store "mode" .Values.mode "keysSecret" $keys "endpoints" (join "," .Values.etcd.endpoints) }}
{{- $name := printf "%s-storage-record" .Release.Name }}

{{- with $previous := (lookup "v1" "ConfigMap" .Release.Namespace $name).data }}
  {{- $fields := list "mode" "keysSecret" "store" "endpoints" }}
  {{- /* One endpoint in common means the same etcd cluster. */}}
  {{- range $.Values.etcd.endpoints }}
    {{- if has . (splitList "," $previous.endpoints) }}
      {{- $fields = without $fields "endpoints" }}
    {{- end }}
  {{- end }}
  {{- if not (and $previous.endpoints $record.endpoints) }}
    {{- $fields = without $fields "endpoints" }}
  {{- end }}
  {{- /* The confirmation is specific to one change, so that it is harmless if it stays in the values. */}}
  {{- $confirmation := printf "change-%s" (list $previous $record | toJson | sha256sum | trunc 8) }}
  {{- $remedies := dict
    "mode" `Secrets and ConfigMaps are not copied: follow "Switching modes" in docs/operations/aggregated-mode.md`
    "keysSecret" "Copy that Secret to the new name first"
    "store" `To move the data, run "convoy backup", uninstall, install with the new store and run "convoy restore"`
    "endpoints" "Check that this is the same etcd cluster"
  }}
  {{- $problems := list }}
  {{- range $fields }}
    {{- if and (ne (get $previous .) (get $record .)) (ne $.Values.confirmStorageChange $confirmation) }}
      {{- $problems = append $problems (printf "- %s would change from %q to %q. %s." . (get $previous .) (get $record .) (get $remedies .)) }}
    {{- end }}
  {{- end }}
  {{- if $problems }}
    {{- fail (printf `Cannot upgrade, because Convoy would start without its data:
%s
If this is unintended, pass the previous values again, for example with --reset-then-reuse-values.
Once the data is in place, set confirmStorageChange=%s.` (join "\n" $problems) $confirmation) }}
  {{- end }}
{{- end -}}

apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "convoy.labels" . | nindent 4 }}
data: {{- toYaml $record | nindent 2 }}
