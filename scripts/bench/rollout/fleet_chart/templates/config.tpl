apiVersion: v1
kind: ConfigMap
{{ include "shop.metadata" . }}
data:
  config.yaml: |
    routes:
    {{- range .Values.routes }}
      - name: {{ . }}
        prefix: /api/v1/{{ . }}
        upstream: http://{{ $.Release.Name }}-worker.{{ $.Release.Namespace }}.svc.cluster.local/{{ . }}
        methods: [GET, POST, PUT, DELETE]
        timeouts: {connect: 2s, request: 30s, idle: 90s}
        retries: {attempts: 3, backoff: 250ms, statusCodes: [502, 503, 504]}
        rateLimit: {requestsPerSecond: 200, burst: 400}
        cache: {ttl: 60s, keyPrefix: {{ $.Release.Name }}-{{ . }}}
    {{- end }}
---
apiVersion: v1
kind: Secret
{{ include "shop.metadata" . }}
data:
  DATABASE_PASSWORD: {{ printf "dummy-%s" .Release.Name | b64enc }}
