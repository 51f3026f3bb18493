{{- $name := include "quorate.fullname" . -}}
{{- if .Values.backup.enabled }}
# Not a CronJob: the command has its own schedule, retention and retries, and archives the log between snapshots.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}-backup
  namespace: {{ quote .Release.Namespace }}
  labels: {{ include "quorate.labels" (list . "backup") }}
spec:
  replicas: {{ ternary 0 1 .Values.stopped }}
  # Only one process can use the directory.
  strategy: { type: Recreate }
  selector:
    matchLabels: {{ include "quorate.labels" (list . "backup") }}
  template:
    {{- include "quorate.override" (list (include "quorate.backupPod" .) .Values.backup.podTemplate) | nindent 4 }}
{{- if not .Values.backup.existingClaim }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ $name }}-backup
  namespace: {{ quote .Release.Namespace }}
  labels: {{ include "quorate.labels" (list . "backup") }}
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
spec:
  {{- include "quorate.claim" .Values.backup.storage | nindent 2 }}
{{- end }}
{{- end }}

{{- define "quorate.backupPod" -}}
{{- $name := include "quorate.fullname" . -}}
metadata:
  {{- include "quorate.podMetadata" (list . "backup") | nindent 2 }}
spec:
  {{- include "quorate.pod" . | nindent 2 }}
  affinity: {{ pick (.Values.affinity | default dict) "nodeAffinity" | toJson }}
  containers:
    - name: backup
      {{- include "quorate.container" . | nindent 6 }}
      {{- with .Values.backup }}
      args: [snapshot, save, /backups, --every={{ .every }}, --keep={{ int .keep }}{{ if .log }}, --log{{ end }}]
      resources: {{ toJson .resources }}
      {{- end }}
      env:
        {{- include "quorate.clientEnv" . | nindent 8 }}
      volumeMounts:
        - { name: backups, mountPath: /backups }
        - { name: tmp, mountPath: /tmp }
        - { name: certs, mountPath: /certs, readOnly: true }
  volumes:
    - name: backups
      persistentVolumeClaim: { claimName: {{ include "quorate.backupClaim" . }} }
    - { name: tmp, emptyDir: {} }
    - name: certs
      secret:
        secretName: {{ $name }}-backup-tls
        defaultMode: 0440
        items: {{ include "quorate.tlsItems" "" }}
{{- end }}
