{{/* The labels of a component, which are also its selector. Takes (list $ COMPONENT). */}}
{{- define "quorate.labels" -}}
{ app.kubernetes.io/name: quorate, app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}, app.kubernetes.io/component: {{ last . }} }
{{- end }}

{{/* The DNS domain in which each node has its pod name. */}}
{{- define "quorate.domain" -}}
{{ .Release.Name }}-peers.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* All nodes, as for --peers. */}}
{{- define "quorate.peers" -}}
{{- range $i := until (int .Values.replicas) -}}
{{ if $i }},{{ end }}{{ $.Release.Name }}-{{ $i }}={{ $.Release.Name }}-{{ $i }}.{{ include "quorate.domain" $ }}:7401
{{- end }}
{{- end }}

{{/* The DNS names of the client Service, separated by commas. */}}
{{- define "quorate.serviceNames" -}}
{{- $name := printf "%s.%s" .Release.Name .Release.Namespace -}}
{{ .Release.Name }},{{ $name }},{{ $name }}.svc,{{ $name }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "quorate.backupClaim" -}}
{{ .Values.backup.existingClaim | default (printf "%s-backup" .Release.Name) | quote }}
{{- end }}

{{/* The spec of a PersistentVolumeClaim. Takes a `storage` value. */}}
{{- define "quorate.claim" -}}
accessModes: [ReadWriteOnce]
resources:
  requests: { storage: {{ .size | quote }} }
{{- with .className }}
storageClassName: {{ quote . }}
{{- end }}
{{- end }}

{{/* The fields that all pods share. */}}
{{- define "quorate.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
imagePullSecrets: {{ toJson .Values.image.pullSecrets }}
nodeSelector: {{ toJson .Values.nodeSelector }}
tolerations: {{ toJson .Values.tolerations }}
{{- end }}

{{/* The fields that all containers share. */}}
{{- define "quorate.container" -}}
{{- $repository := required "image.repository is required: build cluster/Dockerfile and push it to your registry" .Values.image.repository -}}
image: "{{ $repository }}:{{ .Values.image.tag | default .Chart.AppVersion | toJson | trimAll "\"" }}"
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
{{- end }}

{{/* Selects a Secret's TLS files, so that a CA key stored in it by mistake is never mounted. Takes a path prefix. */}}
{{- define "quorate.tlsItems" -}}
[{ key: ca.crt, path: {{ . }}ca.crt }, { key: tls.crt, path: {{ . }}tls.crt }, { key: tls.key, path: {{ . }}tls.key }]
{{- end }}

{{/* The environment of the backup and drill clients. */}}
{{- define "quorate.clientEnv" -}}
- name: QUORATE_ENDPOINTS
  value: {{ range $i := until (int .Values.replicas) }}{{ if $i }},{{ end }}{{ $.Release.Name }}-{{ $i }}.{{ include "quorate.domain" $ }}:7400{{ end }}
- { name: QUORATE_TLS, value: /certs }
{{- end }}
