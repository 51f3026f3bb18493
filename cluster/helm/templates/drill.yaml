{{- $name := include "quorate.fullname" . -}}
{{- if .Values.drill.enabled }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $name }}-drill
  namespace: {{ quote .Release.Namespace }}
  labels: {{ include "quorate.labels" (list . "drill") }}
spec:
  schedule: {{ quote .Values.drill.schedule }}
  timeZone: Etc/UTC
  suspend: {{ .Values.stopped }}
  startingDeadlineSeconds: 3600
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      # A failed drill needs investigation, not another fault.
      backoffLimit: 0
      activeDeadlineSeconds: 300
      template:
        metadata:
          {{- include "quorate.podMetadata" (list . "drill") | nindent 10 }}
        spec:
          {{- include "quorate.pod" . | nindent 10 }}
          affinity: {{ pick (.Values.affinity | default dict) "nodeAffinity" | toJson }}
          restartPolicy: Never
          containers:
            - name: drill
              {{- include "quorate.container" . | nindent 14 }}
              args: [drill, leader-pause, --output, table]
              env:
                {{- include "quorate.clientEnv" . | nindent 16 }}
              resources:
                requests: { cpu: 100m, memory: 256Mi }
                limits: { memory: 256Mi }
              volumeMounts:
                - { name: certs, mountPath: /certs, readOnly: true }
          volumes:
            - name: certs
              secret:
                secretName: {{ $name }}-drill-tls
                defaultMode: 0440
                items: {{ include "quorate.tlsItems" "" }}
{{- end }}
