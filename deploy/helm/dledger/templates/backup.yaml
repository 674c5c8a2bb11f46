{{- with .Values.backup -}}
# Incremental backups. Create the volume claim, then set "suspend" to false.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: dledger-backup
  namespace: {{ $.Release.Namespace | quote }}
spec:
  suspend: {{ not .enabled }}
  schedule: {{ quote .schedule }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      # Without a deadline, one hung backup would prevent all later ones.
      activeDeadlineSeconds: {{ int .deadlineSeconds }}
      backoffLimit: 0
      template:
        metadata:
          labels: { app.kubernetes.io/name: dledger-backup }
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          {{- include "dledger.pod" $ | nindent 10 }}
          containers:
            - name: backup
              command: [dledger-cli, snapshot, backup, /var/lib/dledger/backups, --keep, {{ quote .keep }}]
              {{- include "dledger.tool" $ | nindent 14 }}
              volumeMounts:
                - { name: backups, mountPath: /var/lib/dledger }
                {{- include "dledger.serverMounts" $ | nindent 16 }}
          volumes:
            - name: backups
              persistentVolumeClaim: { claimName: {{ quote .claimName }} }
            {{- include "dledger.volumes" $ | nindent 12 }}
{{- end }}
