{{- $name := include "quorate.fullname" . -}}
{{- if .Values.networkPolicy.enabled }}
# Probes need no rule: Kubernetes always allows traffic from a pod's own host.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ quote $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{ include "quorate.labels" (list . "node") }}
spec:
  podSelector:
    matchLabels: {{ include "quorate.labels" (list . "node") }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{ port: 7401 }]
      from:
        - podSelector:
            matchLabels: {{ include "quorate.labels" (list . "node") }}
    - ports: [{ port: 7400 }]
      from:
        - podSelector:
            matchLabels: { app.kubernetes.io/name: {{ include "quorate.name" . | quote }}, app.kubernetes.io/instance: {{ quote .Release.Name }} }
        {{- range .Values.networkPolicy.clients }}
        - {{ toJson . }}
        {{- end }}
    {{- /* A rule with an empty source list would allow everyone. */}}
    {{- with .Values.networkPolicy.scrapers }}
    - ports: [{ port: 7402 }]
      from: {{ toJson . }}
    {{- end }}
{{- end }}
