{{/* The domain of the pods' own names. */}}
{{- define "dledger.domain" -}}
members.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* The keys under "tls" that members and name servers share. */}}
{{- define "dledger.tlsFiles" -}}
{{- if .Values.tls.secretName -}}
cert: /etc/dledger-tls/tls.crt
key: /etc/dledger-tls/tls.key
ca: /etc/dledger-tls/ca.crt
{{- else -}}
cert: /etc/dledger-secrets/member.crt
key: /etc/dledger-secrets/member.key
ca: /etc/dledger-secrets/ca.crt
{{- if .Values.tls.renew }}
caKey: /etc/dledger-secrets/ca.key
{{- end }}
{{- end }}
{{- end }}

{{- define "dledger.peerTls" -}}
peerTls: { mode: required{{ with .Values.tls.peerNames }}, names: {{ toJson . }}{{ end }} }
{{- end }}

{{/* The fields that all containers share. */}}
{{- define "dledger.container" -}}
image: {{ printf "%s:%s" .Values.image.repository .Values.image.tag | quote }}
{{- with .Values.image.pullPolicy }}
imagePullPolicy: {{ . }}
{{- end }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
{{- end }}

{{- define "dledger.serverMounts" -}}
- { name: config, mountPath: /etc/dledger, readOnly: true }
- { name: secrets, mountPath: /etc/dledger-secrets, readOnly: true }
{{- if .Values.tls.secretName }}
- { name: tls, mountPath: /etc/dledger-tls, readOnly: true }
{{- end }}
{{- end }}
