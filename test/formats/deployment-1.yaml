version: 1
cluster: DefaultCluster
security: renewing
mqtt: true
backupHost: vm1
settings:
  retention: { hours: 168 }
hostSets:
  - hosts: [vm1, vm2, vm3]
    groups:
      - name: broker-0
        layout: single
        hostSettings:
          vm1: { logLevel: debug }
      - name: broker-1
  - hosts: [vm4, vm5, vm6]
    groups:
      - name: broker-2
