{{- if (.Values.serviceAccount).create }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "quorate.serviceAccount" . | quote }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{ include "quorate.labels" (list . "node") }}
  annotations: {{ toJson .Values.serviceAccount.annotations }}
{{- end }}
