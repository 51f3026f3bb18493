apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ quote .Release.Name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{ include "quorate.labels" (list . "node") }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{ include "quorate.labels" (list . "node") }}
