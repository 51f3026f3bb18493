{{- $name := include "quorate.fullname" . -}}
{{- if and (.Values.backup.upload).enabled (not .Values.backup.enabled) }}
{{- fail "backup.upload.enabled requires backup.enabled=true" }}
{{- end }}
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
    {{- if (.Values.backup.upload).enabled }}
    {{- include "quorate.uploadContainer" . | nindent 4 }}
    {{- end }}
  volumes:
    - name: backups
      persistentVolumeClaim: { claimName: {{ include "quorate.backupClaim" . }} }
    - { name: tmp, emptyDir: {} }
    - name: certs
      secret:
        secretName: {{ $name }}-backup-tls
        defaultMode: 0440
        items: {{ include "quorate.tlsItems" "" }}
    {{- if (.Values.backup.upload).enabled }}
    # Optional, so that a missing Secret stops only the upload, and not the backups.
    - name: rclone
      secret: { secretName: {{ $name }}-upload, defaultMode: 0440, optional: true }
    {{- end }}
{{- end }}

{{/*
Runs the command of cluster/systemd/quorate-upload.service, which explains its options. The container is ready while its
last upload has succeeded. The loop runs in the background so that the shell handles SIGTERM at once: archiving pauses
until the pod is replaced.
*/}}
{{- define "quorate.uploadContainer" -}}
{{- $upload := .Values.backup.upload -}}
- name: upload
  image: {{ include "quorate.image" (list . $upload.image) }}
  securityContext: {{ toJson .Values.securityContext }}
  resources: {{ toJson $upload.resources }}
  command:
    - sh
    - -c
    - |
      trap exit TERM
      rm -f /tmp/uploaded
      while true; do
        timeout -s KILL {{ int $upload.timeoutSeconds }} rclone copy /backups offsite: --include "/quorate-*.{snapshot,log}" --ignore-existing \
          --check-first --order-by name --transfers 1 --contimeout 30s --timeout 1m --retries 2 --low-level-retries 2 &&
          touch /tmp/uploaded || { echo "the upload failed with exit code $?"; rm -f /tmp/uploaded; }
        sleep {{ int $upload.intervalSeconds }}
      done &
      wait $!
  env:
    - { name: RCLONE_CONFIG, value: /rclone/rclone.conf }
    - { name: RCLONE_CONFIG_OFFSITE_TYPE, value: crypt }
    - { name: HOME, value: /tmp }
  readinessProbe:
    exec: { command: [test, -e, /tmp/uploaded] }
    timeoutSeconds: 5
    failureThreshold: 1
  volumeMounts:
    - { name: backups, mountPath: /backups, readOnly: true }
    - { name: tmp, mountPath: /tmp }
    - { name: rclone, mountPath: /rclone, readOnly: true }
{{- end }}
