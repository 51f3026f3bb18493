# See docs/operate/kubernetes.md.
# For a parent chart, whose dependency has `condition: quorate.enabled`.
enabled: true
# Objects are named RELEASE-quorate, or RELEASE if that contains "quorate". Do not change the name after installation.
nameOverride: ""
fullnameOverride: ""

# The chart reads no other global values.
global:
  imageRegistry: "" # Replaces the registry of the chart's images, but not of those in a podTemplate.
  imagePullSecrets: [] # Added to image.pullSecrets.

image:
  repository: "" # Required. Build the image from cluster/Dockerfile.
  tag: "" # Required. With a default, a repair from a newer chart would also upgrade the nodes.
  pullPolicy: ""
  pullSecrets: [] # For example, [registry] or [{ name: registry }].

# 3 or 5. Changing it also requires `quorate member add` or `quorate member remove`.
replicas: 3
# Stops all pods and keeps their volumes, for a restore.
stopped: false
# Node settings, for example { QUORATE_LOG_LEVEL: debug }.
env: {}
storage: { size: 20Gi, className: "" }
# For each node. The limits also apply to a restore.
resources:
  requests: { cpu: "1", memory: 2Gi }
  limits: { memory: 2Gi }
clusterDomain: cluster.local

# "hard" requires one worker per node. With "soft", nodes can share a worker, whose failure then causes quorum loss.
podAntiAffinityPreset: hard
# Added to that rule. Its nodeAffinity also applies to the other pods.
affinity: {}
# Merged into the pod template of the nodes, whose container is named "quorate".
podTemplate: {}

# These apply to all pods.
nodeSelector: {}
tolerations: []
# The nodes have their own mutual TLS. A service mesh's proxy could exit while a stopping node still serves, or keep a drill from completing.
podLabels: { sidecar.istio.io/inject: "false" }
podAnnotations: { linkerd.io/inject: disabled }
serviceAccount: { create: false, name: "", annotations: {} }
# On OpenShift, the three default IDs are omitted.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }

certManager:
  # For example, { name: quorate-ca, kind: Issuer }. If empty, create the Secrets with `quorate certs`.
  issuerRef: {}

backup:
  enabled: false
  every: 6h
  keep: 28
  # Continuous archiving, for point-in-time recovery.
  log: true
  storage: { size: 100Gi, className: "" }
  # A PersistentVolumeClaim to use instead of creating one.
  existingClaim: ""
  resources:
    requests: { cpu: 100m, memory: 512Mi }
    limits: { memory: 2Gi }
  # Merged into the pod template, whose container is named "backup". A sidecar can mount the volume "backups".
  podTemplate: {}
  # A sidecar that copies the backups to object storage, with rclone.conf from the Secret NAME-upload.
  # See "Off-site backups" in docs/operate/backup.md.
  upload:
    enabled: false
    image: { repository: docker.io/rclone/rclone, tag: "1.73.3" }
    intervalSeconds: 300
    # Must be long enough to upload one snapshot.
    timeoutSeconds: 1800
    resources:
      requests: { cpu: 100m, memory: 256Mi }
      limits: { memory: 1Gi }

drill:
  enabled: false
  schedule: "0 10 1 * *" # UTC

metrics:
  # Serves metrics and health checks on port 7402, without TLS or authentication.
  enabled: false
  podMonitor: false
  # Creates a PrometheusRule: --set-file metrics.rules=cluster/prometheus/quorate.rules.yml
  rules: ""
  # The labels by which your Prometheus selects these two objects.
  labels: {}

networkPolicy:
  enabled: false
  # Sources (NetworkPolicyPeer) allowed on the client port and the metrics port. The default is this namespace.
  clients: [{ podSelector: {} }]
  scrapers: [{ podSelector: {} }]
