{{- with .Values.backup -}}
{{- if ne (empty .url) (empty .s3SecretName) }}
{{- fail "set both backup.url and backup.s3SecretName, or neither" }}
{{- end -}}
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
              command: [dledger-cli, snapshot, backup, {{ if .url }}{{ quote .url }}{{ else }}/var/lib/dledger/backups{{ end }}, --keep, {{ quote .keep }}]
              {{- include "dledger.tool" $ | nindent 14 }}
                {{- if .url }}
                - { name: DLEDGER_S3_CONFIG, value: /etc/dledger-s3/s3.yaml }
                {{- end }}
                {{- if .keySecretName }}
                - { name: DLEDGER_BACKUP_KEY_FILE, value: /etc/dledger-backup-key/backup.key }
                {{- end }}
              {{- with .proxySecretName }}
              envFrom:
                - secretRef: { name: {{ quote . }} }
              {{- end }}
              volumeMounts:
                {{- if .url }}
                - { name: s3, mountPath: /etc/dledger-s3, readOnly: true }
                {{- else }}
                - { name: backups, mountPath: /var/lib/dledger }
                {{- end }}
                {{- if .keySecretName }}
                - { name: backup-key, mountPath: /etc/dledger-backup-key, readOnly: true }
                {{- end }}
                {{- include "dledger.serverMounts" $ | nindent 16 }}
          volumes:
            {{- if .url }}
            - name: s3
              secret: { secretName: {{ quote .s3SecretName }}, defaultMode: 288 }
            {{- else }}
            - name: backups
              persistentVolumeClaim: { claimName: {{ quote .claimName }} }
            {{- end }}
            {{- with .keySecretName }}
            - name: backup-key
              secret: { secretName: {{ quote . }}, defaultMode: 288 }
            {{- end }}
            {{- include "dledger.volumes" $ | nindent 12 }}
{{- end }}
