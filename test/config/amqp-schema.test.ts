import { expect, test } from 'vitest'
import { GroupSettings } from '../../src/broker/settings/group-settings.ts'
import { brokerConfigText, parseBrokerConfig, resolveBrokerConfig } from '../../src/config/config-file.ts'
import { listenersOf } from '../../src/config/listeners.ts'

const FILE = '/etc/member.yaml'
const BASE = 'id: 1\ndata: /data\nmembers: [{ id: 1, client: "vm1:8081", peer: "vm1:40911" }]\n'
const parse = (text: string) => parseBrokerConfig(BASE + text, FILE)

test.each([
  ['', undefined],
  ['mqtt:', undefined],
  ['amqp: { enabled: false, listen: 5672 }', undefined],
  ['amqp:', { listen: 'vm1:5672' }],
  ['amqp: { connectionsMax: 5 }', { listen: 'vm1:5672', connectionsMax: 5 }],
  ['amqp: { tlsListen: 5671 }', { tlsListen: '0.0.0.0:5671' }],
])('"%s" opens only the ports that it asks for, and prints as it was read', (text, expected) => {
  const config = parse(text)
  expect(config.amqp).toEqual(expected)
  expect(parseBrokerConfig(brokerConfigText(config), FILE)).toEqual(config)
})

test('an environment variable turns AMQP on, and doctor sees the port', () => {
  const { config } = resolveBrokerConfig(BASE, FILE, { env: { DLEDGER_AMQP_LISTEN: '0.0.0.0:5671' } })
  expect(listenersOf(config).at(-1)).toEqual({ role: 'AMQP', endpoint: '0.0.0.0:5671', key: 'amqp.listen' })
})

test.each([
  ['amqp: { listen: 8081 }', 'key "amqp.listen" is 0.0.0.0:8081, expected a port of its own'],
  ['amqp: { listen: 5671, tlsListen: 5671 }', 'the AMQP port of "amqp.listen"'],
  ['mqtt:\namqp: { listen: 1883 }', 'the MQTT port of "mqtt.listen"'],
  ['amqp: { webSocketListen: 8083 }', 'amqp.webSocketListen'],
])('"%s" is refused', (text, fault) => {
  expect(() => parse(text)).toThrow(fault)
})

test.each([
  ['amqp:', false],
  ['topics: { autoCreate: true }', true],
  ['amqp: { autoCreateTopics: true }', true],
  ['topics: { autoCreate: true }\namqp: { autoCreateTopics: false }', false],
])('with "%s", the creation of destinations is %s', (text, expected) => {
  const settings = new GroupSettings(parse(text), { level: 1, settingsVersion: 0, setting: () => undefined })
  expect(settings.createsAmqpTopics).toBe(expected)
})
