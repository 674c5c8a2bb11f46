{{- if (.Values.external).enabled -}}
# The endpoint for gRPC, MQTT and AMQP clients outside the cluster.
apiVersion: v1
kind: Service
metadata:
  name: dledger-external
  {{- include "dledger.loadBalancer" . }}
  selector: { app.kubernetes.io/name: dledger }
  ports:
    - { name: client, port: 8081 }
    {{- include "dledger.protocolPorts" . }}
{{- end }}
{{- range $index, $_ := (.Values.external).classicHosts }}
---
# Classic clients connect to the member that their route names, also while that member drains.
apiVersion: v1
kind: Service
metadata:
  name: dledger-{{ $index }}-external
  {{- include "dledger.loadBalancer" $ }}
  publishNotReadyAddresses: true
  selector: { statefulset.kubernetes.io/pod-name: dledger-{{ $index }} }
  ports:
    - { name: vip, port: 10909 }
    - { name: remoting, port: 10911 }
    - { name: namesrv, port: 9876 }
{{- end }}
