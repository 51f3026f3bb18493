{{- $name := include "quorate.fullname" . -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ quote $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{ include "quorate.labels" (list . "node") }}
spec:
  serviceName: {{ $name }}-peers
  replicas: {{ ternary 0 .Values.replicas .Values.stopped }}
  # No pod is ready before quorate init, which needs all of them. Updates still restart one pod at a time.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{ include "quorate.labels" (list . "node") }}
  template:
    {{- include "quorate.override" (list (include "quorate.nodePod" .) .Values.podTemplate) | nindent 4 }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        {{- include "quorate.claim" .Values.storage | nindent 8 }}

{{- define "quorate.nodePod" -}}
{{- $name := include "quorate.fullname" . -}}
{{- $probe := ternary "port: metrics, scheme: HTTP" "port: client, scheme: HTTPS" .Values.metrics.enabled -}}
metadata:
  {{- include "quorate.podMetadata" (list . "node") | nindent 2 }}
spec:
  {{- include "quorate.pod" . | nindent 2 }}
  # Includes the 20 seconds of the preStop hook. restore.sh waits two minutes for the pods to stop.
  terminationGracePeriodSeconds: 80
  {{- include "quorate.placement" (list . "node") | nindent 2 }}
  containers:
    - name: quorate
      {{- include "quorate.container" . | nindent 6 }}
      env:
        - name: QUORATE_ID
          valueFrom:
            fieldRef: { fieldPath: metadata.name }
        - name: QUORATE_PEERS
          valueFrom:
            configMapKeyRef: { name: {{ quote $name }}, key: peers }
        - { name: QUORATE_CLUSTER, value: {{ quote $name }} }
        - { name: QUORATE_TLS, value: /certs/$(QUORATE_ID) }
        - { name: QUORATE_DRILLS, value: {{ quote .Values.drill.enabled }} }
        {{- if .Values.metrics.enabled }}
        - { name: QUORATE_METRICS, value: "0.0.0.0:7402" }
        {{- end }}
        {{- /* Without toJson, Helm would print large numbers with an exponent. */}}
        {{- range $variable, $value := .Values.env }}
        - { name: {{ quote $variable }}, value: {{ kindIs "string" $value | ternary $value (toJson $value) | quote }} }
        {{- end }}
      ports:
        - { name: client, containerPort: 7400 }
        - { name: peer, containerPort: 7401 }
        {{- if .Values.metrics.enabled }}
        - { name: metrics, containerPort: 7402 }
        {{- end }}
      # Quorum loss must not restart a node, so only readiness uses /readyz.
      startupProbe:
        httpGet: { path: /livez, {{ $probe }} }
        periodSeconds: 2
        failureThreshold: 300
      livenessProbe:
        httpGet: { path: /livez, {{ $probe }} }
        periodSeconds: 10
        timeoutSeconds: 5
        failureThreshold: 6
      readinessProbe:
        httpGet: { path: /readyz, {{ $probe }} }
        periodSeconds: 2
        timeoutSeconds: 2
      lifecycle:
        # Keeps serving while the clients of the previously restarted node reconnect, or they could lose their locks.
        # SIGTERM then transfers leadership. minReadySeconds would not delay a drain, and the sleep action needs
        # Kubernetes 1.30. NODE_OPTIONS is cleared because an injected agent could fail the hook, or keep it running.
        # A deleted pod still passes `status --check` while this hook runs.
        preStop:
          exec: { command: [/usr/bin/env, NODE_OPTIONS=, node, -e, "setTimeout(() => {}, 20_000)"] }
      resources: {{ toJson .Values.resources }}
      volumeMounts:
        - { name: data, mountPath: /data }
        - { name: certs, mountPath: /certs, readOnly: true }
  volumes:
    # A StatefulSet cannot select a Secret per pod, and a subPath mount would not receive renewals.
    # All five are listed, so that changing the replica count restarts no node.
    - name: certs
      projected:
        defaultMode: 0440
        sources:
          {{- range until 5 }}
          - secret:
              name: {{ $name }}-{{ . }}-tls
              optional: {{ ge . 3 }}
              items: {{ include "quorate.tlsItems" (printf "%s-%d/" $name .) }}
          {{- end }}
{{- end }}
