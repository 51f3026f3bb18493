{{- $name := include "quorate.fullname" . -}}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ quote $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{ include "quorate.labels" (list . "node") }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{ include "quorate.labels" (list . "node") }}
