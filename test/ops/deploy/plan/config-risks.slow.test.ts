import { expect, test } from 'vitest'
import { memberRisks, nameServerRisks } from '../../../../src/ops/deploy/plan/config-risks.ts'

const MEMBER = 'id: 1, data: /d, members: [{id: 1, client: "a:8081", peer: "a:40911"}]'
const TLS = 'cert: /c, key: /k, ca: /a'

function keysOf(before: string, after: string): string[] {
  return memberRisks(`{${MEMBER}, ${before}}`, `{${MEMBER}, ${after}}`).map(({ key }) => key)
}

test.each([
  ['auth.mode', 'auth: {mode: enforce}', 'auth: {mode: log}'],
  ['auth.recoveryUserFile', '', 'auth: {recoveryUserFile: /u}'],
  ['auth.auditFile', 'auth: {auditFile: /u}', ''],
  ['tls.mode', `tls: {${TLS}, mode: mutual}`, `tls: {${TLS}, mode: required}`],
  ['tls.mode', 'tls: {mode: required}', ''],
  ['tls.cert', 'tls: {cert: /c, key: /k}', ''],
  ['peerTls.mode', `tls: {${TLS}}, peerTls: {mode: required}`, `tls: {${TLS}}, peerTls: {mode: prefer}`],
  ['peerTls.names', 'peerTls: {names: [x]}', 'peerTls: {names: [x, y]}'],
  ['namespaces.isolateClassic', '', 'namespaces: {isolateClassic: false}'],
  ['namespaces.isolate', 'namespaces: {isolate: true}', ''],
  ['console.enabled', 'console: {enabled: false}', ''],
  ['console.hosts', '', 'console: {hosts: [x]}'],
  ['listen.metrics', 'listen: {metrics: "127.0.0.1:9464"}', 'listen: {metrics: "a:9464"}'],
  ['listen.metrics', '', 'listen: {metrics: "a:9464"}'],
  ['listen.peer', '', 'listen: {peer: "0.0.0.0:40911"}'],
  ['remoting.listen', 'remoting: {}', 'remoting: {listen: "[::]:10911"}'],
  ['nameServers', '', 'nameServers: ["a:9876"]'],
  ['metrics.labelSetsMax', 'metrics: {labelSetsMax: 0}', ''],
  ['proxyProtocol.from', '', 'proxyProtocol: {from: [10.0.0.0/8]}'],
  [
    'proxyProtocol.optional',
    'proxyProtocol: {from: [10.0.0.1]}',
    'proxyProtocol: {from: [10.0.0.1], optional: true}',
  ],
  ['mqtt.plaintextListen', '', 'mqtt: {plaintextListen: "a:1883"}'],
  ['amqp.plaintextListen', '', 'amqp: {plaintextListen: "a:5672"}'],
  ['amqp.listen', 'amqp: {tlsListen: "a:5671"}', 'amqp: {listen: "a:5671"}'],
  ['mqtt.origins', 'mqtt: {}', 'mqtt: {origins: ["*"]}'],
  ['mqtt.certificateUser', `tls: {${TLS}}, mqtt: {}`, `tls: {${TLS}}, mqtt: {certificateUser: u}`],
  ['retention.hours', 'retention: {hours: 7d}', ''],
  ['retention.bytes', '', 'retention: {bytes: 1GiB}'],
  ['retention.bytes', 'retention: {bytes: 2GiB}', 'retention: {bytes: 1GiB}'],
  ['retention.hoursMax', '', 'retention: {hoursMax: 30d}'],
  ['retention.hoursMax', 'retention: {hoursMax: 30d}', 'retention: {hoursMax: 7d}'],
])('%s is a risk from {%s} to {%s}, and the way back is none', (key, safer, riskier) => {
  expect([keysOf(safer, riskier), keysOf(riskier, safer), keysOf(riskier, riskier)]).toEqual([[key], [], []])
})

test('another notation, another port and a further protocol are no risks', () => {
  expect(keysOf('retention: {hours: 3d}', 'mqtt: {}, amqp: {}')).toEqual([])
  expect(keysOf('mqtt: {plaintextListen: "a:1883"}', 'mqtt: {plaintextListen: "b:1884"}')).toEqual([])
  expect(keysOf('', 'retention: {hours: 2}')).toEqual(['retention.hours'])
})

test('another CA is a risk', () => {
  expect(keysOf(`tls: {${TLS}}`, 'tls: {cert: /c, key: /k, ca: /other}')).toEqual(['tls.ca'])
})

test('a name server has risks too', () => {
  const risks = nameServerRisks(`{tls: {${TLS}}, peerTls: {mode: required}}`, 'listen: 0.0.0.0:9876')
  expect(risks.map(({ key }) => key)).toEqual(['tls.cert', 'peerTls.mode', 'listen'])
})

test('metrics that stay guarded are no risk', () => {
  const guarded = 'auth: {mode: enforce}, metrics: {auth: true}'
  expect(keysOf(guarded, guarded)).toEqual([])
})
