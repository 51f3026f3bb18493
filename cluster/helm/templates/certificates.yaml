{{- with .Values.certManager.issuerRef }}
{{- range $owner := concat (until (int $.Values.replicas)) (list "root" "backup" "drill") }}
{{- $name := printf "%s-%v" (include "quorate.fullname" $) $owner }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{ include "quorate.labels" (list $ "certificate") }}
spec:
  secretName: {{ $name }}-tls
  issuerRef: {{ toJson $.Values.certManager.issuerRef }}
  privateKey: { algorithm: ECDSA, size: 256, rotationPolicy: Always }
  {{- if kindIs "string" $owner }}
  commonName: {{ $owner }}
  usages: [digital signature, client auth]
  {{- else }}
  commonName: {{ $name }}
  usages: [digital signature, server auth, client auth]
  # The loopback names are for kubectl port-forward.
  dnsNames: {{ printf "%s.%s,%s,localhost" $name (include "quorate.domain" $) (include "quorate.serviceNames" $) | splitList "," | toJson }}
  ipAddresses: [127.0.0.1]
  {{- end }}
{{- end }}
{{- end }}
