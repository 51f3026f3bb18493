{{- $name := include "quorate.fullname" . -}}
{{- /* The restore pods need the user and the workers of the nodes, but not their sidecars. */ -}}
{{- $override := dict "spec" (omit ((.Values.podTemplate).spec | default dict) "containers" "initContainers" "volumes") -}}
{{- $trialOverride := dict "spec" (omit $override.spec "affinity" "topologySpreadConstraints") -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ quote $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{ include "quorate.labels" (list . "node") }}
data:
  # Outside the pod template, so that changing the replica count restarts no node.
  peers: {{ include "quorate.peers" . }}
  # Only restore.sh creates these objects. As part of the release, a re-sync could restore a second cluster.
  first-claim: |
    apiVersion: v1
    kind: PersistentVolumeClaim
    metadata:
      name: data-{{ $name }}-0
      labels: {{ include "quorate.labels" (list . "node") }}
    spec:
      {{- include "quorate.claim" .Values.storage | nindent 6 }}
  volume-pod: |
    {{- include "quorate.override" (list (include "quorate.volumePod" .) $override) | nindent 4 }}
  # A restore from a local file must work while the backup volume is unavailable.
  stdin-trial-pod: |
    {{- include "quorate.override" (list (include "quorate.trialPod" (list . "stdin")) $trialOverride) | nindent 4 }}
  {{- if or .Values.backup.enabled .Values.backup.existingClaim }}
  backups-trial-pod: |
    {{- include "quorate.override" (list (include "quorate.trialPod" (list . "backups")) $trialOverride) | nindent 4 }}
  {{- end }}

{{/* Holds the trial restore in scratch space. Takes (list $ SOURCE), where SOURCE is "backups" or "stdin". */}}
{{- define "quorate.trialPod" -}}
{{- $hasBackups := eq (last .) "backups" -}}
{{- with first . -}}
apiVersion: v1
kind: Pod
metadata:
  name: {{ include "quorate.fullname" . }}-restore
  {{- include "quorate.podMetadata" (list . "trial-restore") | nindent 2 }}
spec:
  {{- include "quorate.pod" . | nindent 2 }}
  restartPolicy: Never
  terminationGracePeriodSeconds: 1
  affinity:
    {{- with (.Values.affinity).nodeAffinity }}
    nodeAffinity: {{ toJson . }}
    {{- end }}
    # While the backup pod runs, only its worker can mount a ReadWriteOnce backup volume.
    podAffinity:
      preferredDuringSchedulingIgnoredDuringExecution:
        - weight: 100
          podAffinityTerm:
            topologyKey: kubernetes.io/hostname
            labelSelector:
              matchLabels: {{ include "quorate.labels" (list . "backup") }}
  containers:
    - {{- include "quorate.restoreContainer" . | nindent 6 }}
      volumeMounts:
        - { name: data, mountPath: /data }
        - { name: tmp, mountPath: /tmp }
        {{- if $hasBackups }}
        - { name: backups, mountPath: /backups, readOnly: true }
        {{- end }}
  volumes:
    - { name: data, emptyDir: {} }
    - { name: tmp, emptyDir: {} }
    {{- if $hasBackups }}
    - name: backups
      persistentVolumeClaim: { claimName: {{ include "quorate.backupClaim" . }} }
    {{- end }}
{{- end }}
{{- end }}

{{/* Mounts the volume of one node. restore.sh replaces @INDEX@ with the node's number. */}}
{{- define "quorate.volumePod" -}}
{{- $name := include "quorate.fullname" . -}}
apiVersion: v1
kind: Pod
metadata:
  name: {{ $name }}-restore-@INDEX@
  {{- include "quorate.podMetadata" (list . "restore") | nindent 2 }}
spec:
  {{- include "quorate.pod" . | nindent 2 }}
  restartPolicy: Never
  terminationGracePeriodSeconds: 1
  # A new volume is provisioned where this pod runs, so it must be placed like a node.
  {{- include "quorate.placement" (list . "restore") | nindent 2 }}
  containers:
    - {{- include "quorate.restoreContainer" . | nindent 6 }}
      volumeMounts:
        - { name: data, mountPath: /data }
  volumes:
    - name: data
      persistentVolumeClaim: { claimName: data-{{ $name }}-@INDEX@ }
{{- end }}

{{/* Runs no node, and only waits for the commands of restore.sh. */}}
{{- define "quorate.restoreContainer" -}}
name: restore
{{ include "quorate.container" . }}
command: [node, -e, "setInterval(() => {}, 60_000)"]
resources:
  # Small, so that the pod fits beside a serving node. If the worker runs out of memory, this pod is then stopped first.
  requests: { cpu: 100m, memory: 16Mi }
  limits: {{ toJson (.Values.resources).limits }}
{{- end }}
