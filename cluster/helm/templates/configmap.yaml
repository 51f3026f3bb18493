apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ quote .Release.Name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{ include "quorate.labels" (list . "node") }}
data:
  # Outside the pod template, so that changing the replica count restarts no node.
  peers: {{ include "quorate.peers" . }}
  # Only restore.sh creates these objects. As part of the release, a re-sync could restore a second cluster.
  restore: |
    apiVersion: v1
    kind: PersistentVolumeClaim
    metadata:
      name: data-{{ .Release.Name }}-0
      labels: {{ include "quorate.labels" (list . "node") }}
    spec:
      {{- include "quorate.claim" .Values.storage | nindent 6 }}
    ---
    apiVersion: v1
    kind: Pod
    metadata:
      name: {{ .Release.Name }}-restore
      labels: {{ include "quorate.labels" (list . "restore") }}
    spec:
      {{- include "quorate.pod" . | nindent 6 }}
      restartPolicy: Never
      terminationGracePeriodSeconds: 1
      containers:
        - name: restore
          {{- include "quorate.container" . | nindent 10 }}
          command: [node, -e, "setInterval(() => {}, 60_000)"]
          resources: {{ toJson .Values.resources }}
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: tmp, mountPath: /tmp }
            {{- if or .Values.backup.enabled .Values.backup.existingClaim }}
            - { name: backups, mountPath: /backups, readOnly: true }
            {{- end }}
      volumes:
        - name: data
          persistentVolumeClaim: { claimName: data-{{ .Release.Name }}-0 }
        - { name: tmp, emptyDir: {} }
        {{- if or .Values.backup.enabled .Values.backup.existingClaim }}
        - name: backups
          persistentVolumeClaim: { claimName: {{ include "quorate.backupClaim" . }} }
        {{- end }}
