import { once } from 'node:events'
import { createServer } from 'node:net'
import { expect, test } from 'vitest'
import { freePort } from '../../../harness/ports.ts'
import { type DevShape, portsOf, processesOf } from '../../../src/ops/dev/dev-plan.ts'
import { withDefaultAmqp, withDefaultMetrics, withDefaultMqtt } from '../../../src/ops/dev/default-ports.ts'

const shape: DevShape = { nodes: 1, port: 8081, namesrvPort: 9876, peerPort: 2000 }

test('of two clusters that start together, one gets the metrics ports', async () => {
  const port = await freePort()
  const choices = await Promise.all([withDefaultMetrics(shape, port), withDefaultMetrics(shape, port)])
  for (const choice of choices) choice.release()
  const listens = choices.map((choice) => processesOf(choice.shape, undefined)[1]?.config['listen'])
  expect(listens.filter((listen) => listen !== undefined)).toEqual([{ metrics: `127.0.0.1:${port}` }])
})

test('a port that another program or the cluster itself uses is left alone', async () => {
  const port = await freePort()
  expect((await withDefaultMetrics({ ...shape, port }, port)).shape.metricsPort).toBeUndefined()
  const server = createServer().listen(port, '127.0.0.1')
  await once(server, 'listening')
  expect((await withDefaultMetrics(shape, port)).shape).toEqual(shape)
  server.close()
})

test('of two clusters one gets the MQTT ports, and the other has no listener', async () => {
  const port = await freePort()
  const choices = [await withDefaultMqtt(shape, port), await withDefaultMqtt(shape, port)]
  for (const choice of choices) choice.release()
  const sections = choices.map((choice) => processesOf(choice.shape, undefined)[1]?.config['mqtt'])
  expect(sections).toEqual([{ listen: `127.0.0.1:${port}` }, undefined])
})

test('the MQTT ports count up through all groups, and may not meet other ports', () => {
  const groups = { ...shape, nodes: 3, groups: 2, mqttPort: 1883 }
  expect(processesOf(groups, undefined).at(-1)?.config['mqtt']).toEqual({ listen: '127.0.0.1:1888' })
  expect(() => portsOf({ ...groups, mqttPort: 1995 })).toThrow(/port 2000 is requested twice.*--mqtt-port/)
})

test('of two clusters one gets the AMQP ports, and creates destinations at first use', async () => {
  const port = await freePort()
  const choices = [await withDefaultAmqp(shape, port), await withDefaultAmqp(shape, port)]
  for (const choice of choices) choice.release()
  const sections = choices.map((choice) => processesOf(choice.shape, undefined)[1]?.config['amqp'])
  expect(sections).toEqual([{ listen: `127.0.0.1:${port}`, autoCreateTopics: true }, undefined])
})

test('the AMQP ports count up, and may not meet other ports', () => {
  const three = { ...shape, nodes: 3, amqpPort: 5672 }
  expect(processesOf(three, undefined).at(-1)?.config['amqp']).toMatchObject({ listen: '127.0.0.1:5674' })
  expect(() => portsOf({ ...three, mqttPort: 5674 })).toThrow(/port 5674 is requested twice.*--amqp-port/)
})
