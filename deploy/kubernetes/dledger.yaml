# One broker group of three members. Create its Secret and found it after the first apply: docs/operating/containers.md.
# Web console: kubectl -n dledger port-forward dledger-0 5557, then https://localhost:5557
# Rendered by "npm run manifest" from deploy/helm/dledger (eb53fad376846bd7).
apiVersion: v1
kind: Namespace
metadata:
  name: "dledger"
  labels:
    pod-security.kubernetes.io/enforce: restricted
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: dledger
  namespace: "dledger"
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: dledger }
---
# One file for each pod, because a pod whose volume is lost returns with a new member id.
apiVersion: v1
kind: ConfigMap
metadata:
  name: dledger
  namespace: "dledger"
data:
  dledger-0.yaml: |
    id: 1
    data: /var/lib/dledger/data
    listen: { client: 0.0.0.0:8081, peer: 0.0.0.0:40911, metrics: 0.0.0.0:5557 }
    nameServers:
      - dledger-0.members.dledger.svc.cluster.local:9876
      - dledger-1.members.dledger.svc.cluster.local:9876
      - dledger-2.members.dledger.svc.cluster.local:9876
    tls:
      mode: required
      cert: /etc/dledger-secrets/member.crt
      key: /etc/dledger-secrets/member.key
      ca: /etc/dledger-secrets/ca.crt
      caKey: /etc/dledger-secrets/ca.key
    peerTls: { mode: required }
    auth:
      firstUserFile: /etc/dledger-secrets/first-user.yaml
      mode: enforce
    namespaces:
      isolate: true
    remoting:
      listen: 0.0.0.0:10911
    members:
      - { id: 1, client: dledger-0.members.dledger.svc.cluster.local:8081, peer: dledger-0.members.dledger.svc.cluster.local:40911 }
      - { id: 2, client: dledger-1.members.dledger.svc.cluster.local:8081, peer: dledger-1.members.dledger.svc.cluster.local:40911 }
      - { id: 3, client: dledger-2.members.dledger.svc.cluster.local:8081, peer: dledger-2.members.dledger.svc.cluster.local:40911 }
  dledger-1.yaml: |
    id: 2
    data: /var/lib/dledger/data
    listen: { client: 0.0.0.0:8081, peer: 0.0.0.0:40911, metrics: 0.0.0.0:5557 }
    nameServers:
      - dledger-0.members.dledger.svc.cluster.local:9876
      - dledger-1.members.dledger.svc.cluster.local:9876
      - dledger-2.members.dledger.svc.cluster.local:9876
    tls:
      mode: required
      cert: /etc/dledger-secrets/member.crt
      key: /etc/dledger-secrets/member.key
      ca: /etc/dledger-secrets/ca.crt
      caKey: /etc/dledger-secrets/ca.key
    peerTls: { mode: required }
    auth:
      firstUserFile: /etc/dledger-secrets/first-user.yaml
      mode: enforce
    namespaces:
      isolate: true
    remoting:
      listen: 0.0.0.0:10911
    members:
      - { id: 1, client: dledger-0.members.dledger.svc.cluster.local:8081, peer: dledger-0.members.dledger.svc.cluster.local:40911 }
      - { id: 2, client: dledger-1.members.dledger.svc.cluster.local:8081, peer: dledger-1.members.dledger.svc.cluster.local:40911 }
      - { id: 3, client: dledger-2.members.dledger.svc.cluster.local:8081, peer: dledger-2.members.dledger.svc.cluster.local:40911 }
  dledger-2.yaml: |
    id: 3
    data: /var/lib/dledger/data
    listen: { client: 0.0.0.0:8081, peer: 0.0.0.0:40911, metrics: 0.0.0.0:5557 }
    nameServers:
      - dledger-0.members.dledger.svc.cluster.local:9876
      - dledger-1.members.dledger.svc.cluster.local:9876
      - dledger-2.members.dledger.svc.cluster.local:9876
    tls:
      mode: required
      cert: /etc/dledger-secrets/member.crt
      key: /etc/dledger-secrets/member.key
      ca: /etc/dledger-secrets/ca.crt
      caKey: /etc/dledger-secrets/ca.key
    peerTls: { mode: required }
    auth:
      firstUserFile: /etc/dledger-secrets/first-user.yaml
      mode: enforce
    namespaces:
      isolate: true
    remoting:
      listen: 0.0.0.0:10911
    members:
      - { id: 1, client: dledger-0.members.dledger.svc.cluster.local:8081, peer: dledger-0.members.dledger.svc.cluster.local:40911 }
      - { id: 2, client: dledger-1.members.dledger.svc.cluster.local:8081, peer: dledger-1.members.dledger.svc.cluster.local:40911 }
      - { id: 3, client: dledger-2.members.dledger.svc.cluster.local:8081, peer: dledger-2.members.dledger.svc.cluster.local:40911 }
  namesrv.yaml: |
    listen: 0.0.0.0:9876
    tls:
      cert: /etc/dledger-secrets/member.crt
      key: /etc/dledger-secrets/member.key
      ca: /etc/dledger-secrets/ca.crt
      caKey: /etc/dledger-secrets/ca.key
    peerTls: { mode: required }
---
# Gives each pod its name. No pod is ready before there is a leader, so the names must resolve earlier.
apiVersion: v1
kind: Service
metadata:
  name: members
  namespace: "dledger"
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: dledger }
  ports:
    - { name: client, port: 8081 }
    - { name: remoting, port: 10911 }
    - { name: namesrv, port: 9876 }
    - { name: peer, port: 40911 }
    - { name: metrics, port: 5557 }
---
# The endpoint for clients: the members that are ready.
apiVersion: v1
kind: Service
metadata:
  name: dledger
  namespace: "dledger"
spec:
  selector: { app.kubernetes.io/name: dledger }
  ports:
    - { name: client, port: 8081 }
    - { name: remoting, port: 10911 }
    - { name: namesrv, port: 9876 }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: dledger
  namespace: "dledger"
spec:
  serviceName: members
  # Changing this number does not change the members of the group.
  replicas: 3
  # A member needs a majority to become ready, so the pods must start together. Updates still go one by one.
  podManagementPolicy: Parallel
  minReadySeconds: 10
  selector:
    matchLabels: { app.kubernetes.io/name: dledger }
  template:
    metadata:
      labels: { app.kubernetes.io/name: dledger }
    spec:
      terminationGracePeriodSeconds: 60
      automountServiceAccountToken: false
      # Service links would set DLEDGER_* variables, which override the configuration.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app.kubernetes.io/name: dledger }
      initContainers:
        # Holds a pod with an empty volume until an operator decides whether it founds a group or joins one.
        - name: wait-for-data
          image: "dledger:local"
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          command:
            - sh
            - -c
            - |
              trap 'exit 1' TERM
              echo 'Waiting for a data directory from "member init", or for "join" in the configuration.'
              until [ -e /var/lib/dledger/data/identity.json ] || grep -q '^join:' /etc/dledger/$POD_NAME.yaml; do
                sleep 1
              done
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
          volumeMounts:
            - { name: data, mountPath: /var/lib/dledger }
            - { name: config, mountPath: /etc/dledger, readOnly: true }
      containers:
        - name: member
          image: "dledger:local"
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          command: [dledger, broker, -c, /etc/dledger/$(POD_NAME).yaml]
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
            # For dledger-cli in "kubectl exec".
            - { name: DLEDGER_PROFILE, value: /etc/dledger-secrets/admin.yaml }
          ports:
            - { name: client, containerPort: 8081 }
            - { name: remoting, containerPort: 10911 }
            - { name: peer, containerPort: 40911 }
            - { name: metrics, containerPort: 5557 }
          startupProbe:
            httpGet: { path: /livez, port: metrics }
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 150
          livenessProbe:
            httpGet: { path: /livez, port: metrics }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: metrics }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 3
          # The member sizes itself from its memory limit, which can be as low as 384Mi: docs/operating/capacity.md.
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: "1"
              memory: 2Gi
          volumeMounts:
            - { name: data, mountPath: /var/lib/dledger }
            - { name: config, mountPath: /etc/dledger, readOnly: true }
            - { name: secrets, mountPath: /etc/dledger-secrets, readOnly: true }
        # Classic clients find the members here. It has no readiness probe, so the member's decides for the pod.
        - name: namesrv
          image: "dledger:local"
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          command: [dledger, namesrv, -c, /etc/dledger/namesrv.yaml]
          ports:
            - { name: namesrv, containerPort: 9876 }
          resources:
            requests:
              cpu: 100m
              memory: 256Mi
          volumeMounts:
            - { name: config, mountPath: /etc/dledger, readOnly: true }
            - { name: secrets, mountPath: /etc/dledger-secrets, readOnly: true }
      volumes:
        # The mode is 0440: the files belong to root and to fsGroup.
        - name: secrets
          secret: { secretName: "dledger", defaultMode: 288 }
        - name: config
          configMap: { name: dledger }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 100Gi }
