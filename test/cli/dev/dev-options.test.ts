import { expect, test } from 'vitest'
import { stringify } from 'yaml'
import { addSetting, addTopic, parseHost } from '../../../src/cli/dev/dev-options.ts'
import { parseBrokerConfig } from '../../../src/config/config-file.ts'
import { DEV_SHAPE } from '../../../src/ops/dev/dev-cluster.ts'
import { type DevShape, processesOf, readyLine } from '../../../src/ops/dev/dev-plan.ts'
import { checkRequest } from '../../../src/ops/dev/dev-shape.ts'

function firstMember(shape: DevShape): ReturnType<typeof parseBrokerConfig> {
  return parseBrokerConfig(stringify(processesOf(shape, 'dev')[1]?.config), 'member.yaml')
}

test.each<[string, (text: string) => unknown, string]>([
  ['localhost:80', parseHost, 'without a port'],
  ['retention.hours', addSetting, 'KEY=VALUE'],
  ['retention.hour=1', addSetting, 'did you mean retention.hours?'],
  ['data=/srv', addSetting, 'use --data'],
  ['listen.peer=0.0.0.0:1', addSetting, 'use --host'],
  ['console.enabled=false', addSetting, 'always serves the console'],
  ['a b', addTopic, 'invalid topic name'],
  ['orders:FAST', addTopic, 'one of NORMAL, FIFO'],
  ['orders:FIFO', (text) => addTopic(text, addTopic('orders')), 'another type'],
])('%s is refused with its cause', (text, parse, cause) => {
  expect(() => parse(text)).toThrow(cause)
})

test('a bad value is refused with its key before anything starts', async () => {
  const set = addSetting('retention.hours=soon')
  await expect(checkRequest({ ...DEV_SHAPE, set })).rejects.toThrow(/--set: .*retention\.hours/)
})

test('only a single ephemeral broker group can be given a name', async () => {
  const request = { ...DEV_SHAPE, set: addSetting('group=broker-a') }
  await expect(checkRequest({ ...request, ephemeral: true })).resolves.toBeUndefined()
  await expect(checkRequest({ ...request, ephemeral: true, groups: 2 })).rejects.toThrow('--set group needs')
  await expect(checkRequest(request)).rejects.toThrow('--set group needs')
})

test('a setting overrides a default of dev and keeps the rest of its section', () => {
  const settings = addSetting('remoting.autoCreateTopics=false', addSetting('log.diskReserveBytes=1KiB'))
  expect(firstMember({ ...DEV_SHAPE, isEphemeral: true, settings })).toMatchObject({
    log: { diskReserveBytes: 1024 },
    remoting: { autoCreateTopics: false, listen: '127.0.0.1:8081' },
  })
})

test.each([
  ['0.0.0.0', '0.0.0.0', '127.0.0.1'],
  ['::', '[::]', '127.0.0.1'],
  ['::1', '[::1]', '[::1]'],
  ['192.0.2.7', '192.0.2.7', '192.0.2.7'],
])('--host %s binds %s, advertises %s and keeps the peer port on loopback', (host, bound, advertised) => {
  const shape = { ...DEV_SHAPE, host, metricsPort: 5557, mqttPort: 1883 }
  expect(firstMember(shape)).toMatchObject({
    listen: { client: `${bound}:8081`, peer: '127.0.0.1:40911' },
    remoting: { listen: `${bound}:8081`, advertise: `${advertised}:8081` },
    mqtt: { listen: `${bound}:1883` },
  })
  expect(readyLine(shape, '')).toMatchObject({ nameServer: `${advertised}:9876`, amqp: null })
})
