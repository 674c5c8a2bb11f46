apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: dledger
  namespace: {{ .Release.Namespace | quote }}
spec:
  serviceName: members
  # Changing this number does not change the members of the group.
  replicas: {{ .Values.members }}
  # A member needs a majority to become ready, so the pods must start together.
  podManagementPolicy: Parallel
  # With Parallel, a rolling update deletes a pod while another is down, so dledger-rollout replaces the pods instead.
  updateStrategy: { type: OnDelete, rollingUpdate: null }
  minReadySeconds: 10
  selector:
    matchLabels: { app.kubernetes.io/name: dledger }
  template:
    metadata:
      labels: { app.kubernetes.io/name: dledger }
      {{- with .Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      terminationGracePeriodSeconds: 60
      automountServiceAccountToken: false
      {{- include "dledger.pod" . | nindent 6 }}
      {{- $zoneSpread := .Values.zoneSpread | default "preferred" }}
      {{- if ne $zoneSpread "none" }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: {{ eq $zoneSpread "required" | ternary "DoNotSchedule" "ScheduleAnyway" }}
          labelSelector:
            matchLabels: { app.kubernetes.io/name: dledger }
      {{- end }}
      {{- if .Values.antiAffinity }}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app.kubernetes.io/name: dledger }
      {{- end }}
      initContainers:
        # Holds a pod with an empty volume until an operator decides whether it founds a group or joins one.
        - name: wait-for-data
          {{- include "dledger.container" . | nindent 10 }}
          command:
            - sh
            - -c
            - |
              trap 'exit 1' TERM
              echo 'Waiting for a data directory from "member init", or for "join" in the configuration.'
              until [ -e /var/lib/dledger/data/identity.json ] || grep -q '^join:' /etc/dledger/$POD_NAME.yaml; do
                sleep 1
              done
              # The end of this container would kill the command that has created the directory.
              while grep -aqs "dledger-cli.*$POD_NAME[.]yaml" /proc/[0-9]*/cmdline; do
                sleep 1
              done
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
          # A pod reserves the larger of its init container and its containers, so these resources cost nothing.
          resources: {{- toYaml .Values.resources.member | nindent 12 }}
          volumeMounts:
            - { name: data, mountPath: /var/lib/dledger }
            - { name: config, mountPath: /etc/dledger, readOnly: true }
      containers:
        - name: member
          {{- include "dledger.container" . | nindent 10 }}
          command: [sh, /etc/dledger/start.sh, broker, /etc/dledger/$(POD_NAME).yaml]
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
            # For dledger-cli in "kubectl exec".
            {{- include "dledger.cliVariables" . | nindent 12 }}
          ports:
            - { name: client, containerPort: 8081 }
            - { name: remoting, containerPort: 10911 }
            - { name: peer, containerPort: 40911 }
            - { name: metrics, containerPort: 5557 }
            {{- if (.Values.mqtt).enabled }}
            - { name: mqtt, containerPort: {{ .Values.mqtt.port }} }
            {{- end }}
            {{- if (.Values.amqp).enabled }}
            - { name: amqp, containerPort: {{ .Values.amqp.port }} }
            {{- end }}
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
          resources: {{- toYaml .Values.resources.member | nindent 12 }}
          volumeMounts:
            - { name: data, mountPath: /var/lib/dledger }
            {{- include "dledger.serverMounts" . | nindent 12 }}
        # Classic clients find the members here. Once the name server listens, the member decides whether the pod is ready.
        - name: namesrv
          {{- include "dledger.container" . | nindent 10 }}
          command: [sh, /etc/dledger/start.sh, namesrv, /etc/dledger/namesrv.yaml]
          ports:
            - { name: namesrv, containerPort: 9876 }
          startupProbe:
            tcpSocket: { port: namesrv }
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 150
          resources: {{- toYaml .Values.resources.namesrv | nindent 12 }}
          volumeMounts:
            - { name: data, mountPath: /var/lib/dledger }
            {{- include "dledger.serverMounts" . | nindent 12 }}
      volumes:
        {{- include "dledger.volumes" . | nindent 8 }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: { storage: {{ .Values.storage.size }} }
