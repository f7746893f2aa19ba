apiVersion: networking.k8s.io/v1
kind: Ingress
{{ include "shop.metadata" . }}
spec:
  rules:
    - host: {{ .Release.Name }}.bench.invalid
      http:
        paths:
          {{- range .Values.routes }}
          - path: /api/v1/{{ . }}
            pathType: Prefix
            backend:
              service: {name: {{ $.Release.Name }}-web, port: {name: http}}
          {{- end }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
{{ include "shop.metadata" . }}
spec:
  podSelector:
    matchLabels: {{- include "shop.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: http, protocol: TCP}, {port: metrics, protocol: TCP}]
