# Three nodes in a Kubernetes cluster, each in its own zone if there are three. README.md beside this file says what to
# change and what must be installed.

# Peers find each other by the names of their pods, also before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: quorate-peers
  labels: { app: quorate }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: quorate }
  ports:
    - { name: peer, port: 7401 }
---
# The address for clients: any node that is ready.
apiVersion: v1
kind: Service
metadata:
  name: quorate
  labels: { app: quorate }
spec:
  selector: { app: quorate }
  ports:
    - { name: client, port: 7400 }
---
# A drain of a machine waits while another node is away.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: quorate
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: quorate }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: quorate
spec:
  serviceName: quorate-peers
  replicas: 3
  # No pod is ready before `quorate init`, which needs all of them, so they start together.
  # Updates restart one after the other.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: quorate }
  template:
    metadata:
      labels: { app: quorate }
    spec:
      # A node transfers leadership and answers open requests, which takes far less.
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile: { type: RuntimeDefault }
      # Never two nodes on one machine, and as evenly over the zones as possible.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app: quorate }
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app: quorate }
      containers:
        - name: quorate
          image: quorate
          env:
            - name: QUORATE_ID
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef: { fieldPath: metadata.namespace }
            - { name: QUORATE_CLUSTER, value: kubernetes }
            # The initial members, and this one, which may have been added later.
            - name: QUORATE_PEERS
              value: >-
                quorate-0=quorate-0.quorate-peers:7401,
                quorate-1=quorate-1.quorate-peers:7401,
                quorate-2=quorate-2.quorate-peers:7401,
                $(QUORATE_ID)=$(QUORATE_ID).quorate-peers:7401
            - { name: QUORATE_TLS, value: /certs }
            # Clients learn this name from the nodes. It resolves in every namespace.
            - { name: QUORATE_ADVERTISE, value: $(QUORATE_ID).quorate-peers.$(POD_NAMESPACE).svc:7400 }
          ports:
            - { name: client, containerPort: 7400 }
            - { name: peer, containerPort: 7401 }
          # A node that has lost its majority must not be restarted for it, so only /livez may restart it.
          startupProbe:
            httpGet: { path: /livez, port: client, scheme: HTTPS }
            periodSeconds: 2
            failureThreshold: 60
          livenessProbe:
            httpGet: { path: /livez, port: client, scheme: HTTPS }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: client, scheme: HTTPS }
            periodSeconds: 2
            timeoutSeconds: 2
          lifecycle:
            # Meanwhile the service stops sending new clients here. SIGTERM, which follows, transfers leadership.
            preStop:
              exec: { command: [node, -e, "setTimeout(() => {}, 3_000)"] }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          resources:
            requests: { cpu: "1", memory: 2Gi }
            limits: { memory: 2Gi }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: certs, mountPath: /certs, readOnly: true }
      volumes:
        # A certificate for each pod, with its name as common name, which cert-manager makes and renews.
        - name: certs
          csi:
            driver: csi.cert-manager.io
            readOnly: true
            volumeAttributes:
              csi.cert-manager.io/issuer-name: quorate
              csi.cert-manager.io/common-name: ${POD_NAME}
              # localhost is for `kubectl port-forward`.
              csi.cert-manager.io/dns-names: quorate,localhost,${POD_NAME}.quorate-peers,quorate.${POD_NAMESPACE}.svc,${POD_NAME}.quorate-peers.${POD_NAMESPACE}.svc
              csi.cert-manager.io/key-usages: server auth,client auth
              csi.cert-manager.io/fs-group: "10001"
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 20Gi }
