# The keys of a member's configuration. Do not edit; run "npm run generate".
cluster: true
group: true
id: true
members: true
listen:
  client: true
  peer: true
  metrics: true
data: true
nameServers: true
bootstrap: true
join: true
trustedNetworks: true
tls:
  cert: true
  key: true
  ca: true
  revoked: true
  mode: true
peerTls:
  mode: true
  names: true
auth:
  mode: true
  firstUserFile: true
  recoveryUserFile: true
  metricsSecretFile: true
  auditFile: true
console:
  enabled: true
  hosts: true
namespaces:
  isolate: true
  isolateClassic: true
transport: true
proxyProtocol:
  from: true
  optional: true
routes:
  listMembers: true
http:
  decodeCloudEvents: true
remoting:
  enabled: true
  listen: true
  advertise: true
  vip: true
  stableAddress: true
  failover:
    name: true
    dnsListen: true
    address: true
    interface: true
    hook: true
  aliasPort: true
  autoCreateTopics: true
  delayLevels: true
  routeGraceMs: true
  drainMs: true
mqtt:
  enabled: true
  listen: true
  tlsListen: true
  webSocketListen: true
  plaintextListen: true
  origins: true
  connectionsMax: true
  certificateUser: true
amqp:
  enabled: true
  listen: true
  tlsListen: true
  plaintextListen: true
  autoCreateTopics: true
  idleTimeoutMs: true
  connectionsMax: true
flushDiskType: true
brokerRole: true
topics:
  autoCreate: true
groups:
  autoCreate: true
metrics:
  labelSetsMax: true
memory:
  limitBytes: true
clients:
  memoryBytes: true
messages:
  bodyBytesMax: true
  delayMsMax: true
log:
  segmentBytes: true
  diskReserveBytes: true
  diskSharedBy: true
  scrubPeriodMs: true
  catchUpBytesPerSecond: true
retention:
  hours: true
  hoursMax: true
  bytes: true
  awayBytes: true
transactions:
  checkAfterMs: true
  checkIntervalMs: true
  checksMax: true
backup:
  ageHoursMax: true
standby:
  recoveryPointMsMax: true
raft:
  tickMs: true
  heartbeatTicks: true
  electionTicksMin: true
  electionTicksMax: true
  priorities: true
vmGenerationFile: true
logLevel: true
logFile: true
