{{/* The name of the chart, or its alias in a parent chart. */}}
{{- define "quorate.name" -}}
{{ .Values.nameOverride | default .Chart.Name }}
{{- end }}

{{/* The name of the cluster, and the prefix of all object names. It is not truncated, because names could then collide. */}}
{{- define "quorate.fullname" -}}
{{- $name := include "quorate.name" . -}}
{{ .Values.fullnameOverride | default (contains $name .Release.Name | ternary .Release.Name (printf "%s-%s" .Release.Name $name)) }}
{{- end }}

{{/* The labels of a component, which are also its selector. Takes (list $ COMPONENT). */}}
{{- define "quorate.labels" -}}
{ app.kubernetes.io/name: {{ include "quorate.name" (first .) | quote }}, app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}, app.kubernetes.io/component: {{ last . }} }
{{- end }}

{{/* The DNS domain in which each node has its pod name. */}}
{{- define "quorate.domain" -}}
{{ include "quorate.fullname" . }}-peers.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* All nodes, as for --peers. */}}
{{- define "quorate.peers" -}}
{{- range $i := until (int .Values.replicas) -}}
{{ if $i }},{{ end }}{{ include "quorate.fullname" $ }}-{{ $i }}={{ include "quorate.fullname" $ }}-{{ $i }}.{{ include "quorate.domain" $ }}:7401
{{- end }}
{{- end }}

{{/* The DNS names of the client Service, separated by commas. */}}
{{- define "quorate.serviceNames" -}}
{{- $name := printf "%s.%s" (include "quorate.fullname" .) .Release.Namespace -}}
{{ include "quorate.fullname" . }},{{ $name }},{{ $name }}.svc,{{ $name }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "quorate.backupClaim" -}}
{{ .Values.backup.existingClaim | default (printf "%s-backup" (include "quorate.fullname" .)) | quote }}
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

{{/* Empty for the namespace's default account. */}}
{{- define "quorate.serviceAccount" -}}
{{ (.Values.serviceAccount).name | default ((.Values.serviceAccount).create | default false | ternary (include "quorate.fullname" .) "") }}
{{- end }}

{{/* The labels and annotations of a pod. Takes (list $ COMPONENT). */}}
{{- define "quorate.podMetadata" -}}
{{- $values := (first .).Values -}}
labels: {{ merge (include "quorate.labels" . | fromYaml) ($values.podLabels | default dict) | toJson }}
{{- /* Otherwise kubectl exec and kubectl logs select the first container, which can be an injected sidecar. */}}
{{- $container := get (dict "node" "quorate" "trial-restore" "restore") (last .) | default (last .) }}
annotations: {{ merge (dict "kubectl.kubernetes.io/default-container" $container) ($values.podAnnotations | default dict) | toJson }}
{{- end }}

{{/* The fields that all pods share. */}}
{{- define "quorate.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
{{- with include "quorate.serviceAccount" . }}
serviceAccountName: {{ quote . }}
{{- end }}
{{- /* OpenShift assigns the IDs, and rejects the defaults. Helm ignores a parent chart's attempt to set them to null. */}}
{{- $context := deepCopy (.Values.podSecurityContext | default dict) }}
{{- range $id := list "runAsUser" "runAsGroup" "fsGroup" }}
{{- if and ($.Capabilities.APIVersions.Has "security.openshift.io/v1") (eq (get $context $id | int) 10001) }}
{{- $_ := unset $context $id }}
{{- end }}
{{- end }}
securityContext: {{ toJson $context }}
{{- $secrets := list }}
{{- range concat ((.Values.global).imagePullSecrets | default list) (.Values.image.pullSecrets | default list) }}
{{- $secrets = append $secrets (kindIs "string" . | ternary (dict "name" .) .) }}
{{- end }}
imagePullSecrets: {{ uniq $secrets | toJson }}
nodeSelector: {{ toJson .Values.nodeSelector }}
tolerations: {{ toJson .Values.tolerations }}
{{- end }}

{{/* Spreads the pods of a component over workers and zones. Takes (list $ COMPONENT). */}}
{{- define "quorate.placement" -}}
{{- $values := (first .).Values -}}
{{- $selector := dict "matchLabels" (include "quorate.labels" . | fromYaml) -}}
{{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $selector -}}
{{- $rule := dict "requiredDuringSchedulingIgnoredDuringExecution" (list $term) -}}
{{- if eq $values.podAntiAffinityPreset "soft" -}}
{{- $rule = dict "preferredDuringSchedulingIgnoredDuringExecution" (list (dict "weight" 100 "podAffinityTerm" $term)) -}}
{{- end -}}
{{- /* The user's rules are added, so that they cannot remove the anti-affinity by accident. */ -}}
{{- $affinity := deepCopy ($values.affinity | default dict) -}}
{{- range $kind, $terms := $affinity.podAntiAffinity -}}
{{- $_ := set $rule $kind (concat (get $rule $kind | default list) $terms) -}}
{{- end -}}
affinity: {{ set $affinity "podAntiAffinity" $rule | toJson }}
topologySpreadConstraints:
  - { topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {{ toJson $selector }} }
{{- end }}

{{/* Applies a `podTemplate` value to a rendered pod. Takes (list YAML OVERRIDE). */}}
{{- define "quorate.override" -}}
{{- $pod := fromYaml (first .) -}}
{{- include "quorate.merge" (list $pod (last .)) -}}
{{ toYaml $pod }}
{{- end }}

{{/*
Merges the second map into the first, and prints nothing. As in kubectl patch, null removes a field, and the items of the
lists in $keys are matched by that key. Helm's own merge would replace the chart's container with a sidecar.
*/}}
{{- define "quorate.merge" -}}
{{- $keys := dict "containers" "name" "env" "name" "volumes" "name" "volumeMounts" "mountPath" "ports" "containerPort" -}}
{{- $target := first . -}}
{{- range $field, $value := last . -}}
  {{- $old := get $target $field -}}
  {{- if kindIs "invalid" $value -}}
    {{- $_ := unset $target $field -}}
  {{- else if and (kindIs "map" $old) (kindIs "map" $value) -}}
    {{- include "quorate.merge" (list $old $value) -}}
  {{- else if and (kindIs "slice" $old) (hasKey $keys $field) -}}
    {{- $key := get $keys $field -}}
    {{- range $item := $value -}}
      {{- $match := dict -}}
      {{- range $old -}}
        {{- if eq (toJson (get . $key)) (toJson (get $item $key)) -}}
          {{- $match = . -}}
        {{- end -}}
      {{- end -}}
      {{- if $match -}}
        {{- include "quorate.merge" (list $match $item) -}}
      {{- else -}}
        {{- $old = append $old $item -}}
      {{- end -}}
    {{- end -}}
    {{- $_ := set $target $field $old -}}
  {{- else -}}
    {{- $_ := set $target $field $value -}}
  {{- end -}}
{{- end -}}
{{- end }}

{{/*
An image reference. Takes (list $ IMAGE), where IMAGE has a repository and a tag. global.imageRegistry replaces the
repository's registry. As in Docker, that is its first component if it contains a dot or a colon, or is localhost.
*/}}
{{- define "quorate.image" -}}
{{- $repository := (last .).repository -}}
{{- with ((first .).Values.global).imageRegistry -}}
  {{- $prefix := printf "%s/" (trimSuffix "/" .) -}}
  {{- if not (hasPrefix $prefix $repository) -}}
    {{- $repository = print $prefix (regexReplaceAll "^([^/]*[.:][^/]*|localhost)/" $repository "") -}}
  {{- end -}}
{{- end -}}
"{{ $repository }}:{{ (last .).tag | toJson | trimAll "\"" }}"
{{- end }}

{{/* The fields that all containers share. The tag of the running image is not looked up, because `helm template` cannot do that. */}}
{{- define "quorate.container" -}}
{{- $_ := required "image.repository is required: build cluster/Dockerfile and push it to your registry" .Values.image.repository -}}
{{- $_ := required (printf "image.tag is required: set the version that the cluster runs, or %s for a new cluster" .Chart.AppVersion) .Values.image.tag -}}
image: {{ include "quorate.image" (list . .Values.image) }}
{{- with .Values.image.pullPolicy }}
imagePullPolicy: {{ . }}
{{- end }}
securityContext: {{ toJson .Values.securityContext }}
{{- end }}

{{/* Selects a Secret's TLS files, so that a CA key stored in it by mistake is never mounted. Takes a path prefix. */}}
{{- define "quorate.tlsItems" -}}
[{ key: ca.crt, path: {{ . }}ca.crt }, { key: tls.crt, path: {{ . }}tls.crt }, { key: tls.key, path: {{ . }}tls.key }]
{{- end }}

{{/* The environment of the backup and drill clients. */}}
{{- define "quorate.clientEnv" -}}
- name: QUORATE_ENDPOINTS
  value: {{ range $i := until (int .Values.replicas) }}{{ if $i }},{{ end }}{{ include "quorate.fullname" $ }}-{{ $i }}.{{ include "quorate.domain" $ }}:7400{{ end }}
- { name: QUORATE_TLS, value: /certs }
{{- end }}
