# The application's pod, which knows only the Service. It also mounts the backups, to export one.
apiVersion: v1
kind: Pod
metadata: { name: application }
spec:
  nodeSelector: { kubernetes.io/hostname: node1 }
  enableServiceLinks: false
  securityContext: { runAsNonRoot: true, fsGroup: 10001, seccompProfile: { type: RuntimeDefault } }
  containers:
    - name: application
      image: dledger:local
      command: [sleep, infinity]
      # Without a request, the pod gets almost no CPU time while a member starts on its node.
      resources: { requests: { cpu: 500m } }
      securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
      env:
        - { name: DLEDGER_PROFILE, value: /etc/dledger-secrets/admin.yaml }
        - { name: DLEDGER_ENDPOINTS, value: "dledger.dledger.svc.cluster.local:8081" }
      volumeMounts:
        - { name: secrets, mountPath: /etc/dledger-secrets }
        - { name: backups, mountPath: /var/lib/dledger }
  volumes:
    - { name: secrets, secret: { secretName: dledger, defaultMode: 288 } }
    - { name: backups, persistentVolumeClaim: { claimName: dledger-backups } }
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: { name: dledger-backups }
spec:
  accessModes: [ReadWriteOnce]
  resources: { requests: { storage: 1Gi } }
