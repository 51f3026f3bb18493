{{- $name := include "quorate.fullname" . -}}
# Peers resolve each other's pod names before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-peers
  namespace: {{ quote .Release.Namespace }}
  labels: {{ include "quorate.labels" (list . "node") }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{ include "quorate.labels" (list . "node") }}
  ports:
    - { name: peer, port: 7401 }
---
# SDK, HTTP and etcd clients share one port.
apiVersion: v1
kind: Service
metadata:
  name: {{ quote $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{ include "quorate.labels" (list . "node") }}
spec:
  selector: {{ include "quorate.labels" (list . "node") }}
  ports:
    - { name: client, port: 7400 }
