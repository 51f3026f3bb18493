{{- $name := include "quorate.fullname" . -}}
{{- if .Values.metrics.podMonitor }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ quote $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{ toJson .Values.metrics.labels }}
spec:
  selector:
    matchLabels: {{ include "quorate.labels" (list . "node") }}
  podMetricsEndpoints:
    - port: metrics
      interval: 15s
      relabelings:
        # The alerts expect one job per cluster, with a name that begins with "quorate".
        - { action: replace, targetLabel: job, replacement: quorate/{{ .Release.Namespace }}/{{ $name }} }
        # Unlike its address, a pod's name survives a restart.
        - { action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name] }
{{- end }}
{{- if .Values.metrics.rules }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ quote $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{ toJson .Values.metrics.labels }}
spec:
  groups:
    {{- (fromYaml .Values.metrics.rules).groups | required "metrics.rules must contain a Prometheus rule file: use --set-file" | toYaml | nindent 4 }}
{{- end }}
