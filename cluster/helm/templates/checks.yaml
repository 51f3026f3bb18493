{{- /* The name must be valid for a Service, and NAME-drill for a CronJob (52 characters). */}}
{{- $fullname := include "quorate.fullname" . }}
{{- if not (regexMatch "^[a-z]([a-z0-9-]{0,44}[a-z0-9])?$" $fullname) }}
{{- fail (printf "the name %q must start with a letter and have at most 46 letters, digits and dashes: change the release name, or set fullnameOverride" $fullname) }}
{{- end }}

{{- /* Helm does not render a subchart whose condition is false. */}}
{{- if not .Values.enabled }}
{{- fail (printf "enabled=false requires \"condition: %s.enabled\" in the dependencies of a parent chart. To stop the pods, set stopped=true" .Chart.Name) }}
{{- end }}

{{- if and .Values.metrics.podMonitor (not .Values.metrics.enabled) }}
{{- fail "metrics.podMonitor requires metrics.enabled=true" }}
{{- end }}

{{- if and (has (toString (.Values.env).QUORATE_REQUIRE_CLIENT_CERTIFICATE) (list "true" "1" "yes" "on")) (not .Values.metrics.enabled) }}
{{- fail "env.QUORATE_REQUIRE_CLIENT_CERTIFICATE requires metrics.enabled=true, because the kubelet's probes have no client certificate" }}
{{- end }}

{{- /* A user who replaces the preStop hook also decides how long it needs. */}}
{{- $default := include "quorate.nodePod" . }}
{{- $spec := (include "quorate.override" (list $default .Values.podTemplate) | fromYaml).spec }}
{{- $hasDefaultHook := deepEqual ((first $spec.containers).lifecycle).preStop (first (fromYaml $default).spec.containers).lifecycle.preStop }}
{{- $graceSeconds := dig "terminationGracePeriodSeconds" 30 $spec | int }}
{{- if and $hasDefaultHook (lt $graceSeconds 30) }}
{{- fail (printf "terminationGracePeriodSeconds is %d: set at least 30, because a node waits 20 seconds before it transfers leadership" $graceSeconds) }}
{{- end }}

{{- /* With three of five voters left, the next restart would lose quorum. A removed member is not ready. */}}
{{- range untilStep (int .Values.replicas) 5 1 }}
{{- $name := printf "%s-%d" $fullname . }}
{{- range dig "status" "conditions" list (lookup "v1" "Pod" $.Release.Namespace $name) }}
{{- if and (eq .type "Ready") (eq .status "True") }}
{{- fail (printf "%s is still a member: set replicas=5, or first run quorate member remove %s" $name $name) }}
{{- end }}
{{- end }}
{{- end }}
