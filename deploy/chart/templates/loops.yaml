{{- range $component, $values := dict "controller-manager" .Values.controllerManager "observer" .Values.observer }}
{{- /* A single replica also needs the Lease, because two pods overlap during an update. */}}
{{- $args := list "--leader-elect" "--advertise-address=$(POD_IP)" }}
{{- $replicas := include "convoy.replicas" (dict "root" $ "values" $values) | int }}
{{- /* The value is missing after an upgrade with --reuse-values, and then defaults to true. */}}
{{- if and (gt $replicas 1) (ne (toString $values.sharding) "false") }}
  {{- $args = append $args "--sharded" }}
{{- end }}
{{- if and (eq $component "controller-manager") $.Values.notifications }}
  {{- $args = append $args (printf "--notification-hosts=%s" (join "," $.Values.notifications.allowedHosts | default "none")) }}
{{- end }}
{{- if and (eq $component "controller-manager") ($.Values.ui).url }}
  {{- $args = append $args (printf "--ui-url=%s" $.Values.ui.url) }}
{{- end }}
{{- $secrets := dict }}
{{- if eq $.Values.mode "standalone" }}
  {{- $args = append $args "--kubeconfig=/etc/convoy/api/kubeconfig" }}
  {{- $secrets = dict "api" (printf "%s-%s-kubeconfig" (include "convoy.fullname" $) $component) }}
{{- end }}
{{- $process := dict "root" $ "component" $component "values" $values "args" $args "secrets" $secrets "data" (dict "emptyDir" dict) }}
---
{{ include "convoy.supportingObjects" $process }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "convoy.metadata" $process | nindent 2 }}
spec:
  {{- include "convoy.workloadSpec" $process | nindent 2 }}
{{- end }}
