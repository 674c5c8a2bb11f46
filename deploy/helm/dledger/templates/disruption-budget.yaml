apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: dledger
  namespace: {{ .Release.Namespace | quote }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: dledger }
