version: 1
cluster: DefaultCluster
security: renewing
backupHost: [a, x]
hostSets:
  - sites:
      east: [a, b, c]
      west: [x]
    groups:
      - name: broker-0
