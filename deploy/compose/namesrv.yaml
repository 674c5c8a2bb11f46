listen: 0.0.0.0:9876
tls:
  cert: /etc/dledger-secrets/member.crt
  key: /etc/dledger-secrets/member.key
  ca: /etc/dledger-secrets/ca.crt
  caKey: /etc/dledger-secrets/ca.key
peerTls: { mode: required }
