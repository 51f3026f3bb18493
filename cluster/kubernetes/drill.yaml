# Pauses the leader for two seconds once a month. The job fails unless the cluster gets over it. See README.md beside this file.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: quorate-drill
spec:
  # The first day of the month. Choose a time at which people are at work.
  schedule: "0 10 1 * *"
  timeZone: Etc/UTC
  # A drill that is more than an hour late is left out.
  startingDeadlineSeconds: 3600
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      # A drill that has failed needs a person, and not another fault.
      backoffLimit: 0
      activeDeadlineSeconds: 300
      template:
        metadata:
          # With `app: quorate`, the services and the disruption budget would count this pod as a node.
          labels: { app: quorate-drill }
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          enableServiceLinks: false
          securityContext:
            runAsNonRoot: true
            runAsUser: 10001
            runAsGroup: 10001
            fsGroup: 10001
            seccompProfile: { type: RuntimeDefault }
          containers:
            - name: drill
              image: quorate
              args: [drill, leader-pause, --output, table]
              env:
                - { name: QUORATE_ENDPOINTS, value: quorate:7400 }
                - { name: QUORATE_TLS, value: /certs }
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: { drop: [ALL] }
              resources:
                requests: { cpu: 100m, memory: 256Mi }
                limits: { memory: 256Mi }
              volumeMounts:
                - { name: certs, mountPath: /certs, readOnly: true }
          volumes:
            - name: certs
              csi:
                driver: csi.cert-manager.io
                readOnly: true
                volumeAttributes:
                  csi.cert-manager.io/issuer-name: quorate
                  csi.cert-manager.io/common-name: drill
                  csi.cert-manager.io/key-usages: client auth
                  csi.cert-manager.io/fs-group: "10001"
