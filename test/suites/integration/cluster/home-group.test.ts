/** MQTT and AMQP through a member of one broker group while another is the home group, with access control enforced. */
import { createHmac } from 'node:crypto'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { connectAsync, type MqttClient } from 'mqtt'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { stringify } from 'yaml'
import { groupName, JoinedGroups } from '../../../../harness/joined-groups.ts'
import { WAIT } from '../../../../harness/wait.ts'
import { type AmqpClient, connectAmqp } from '../protocols/amqp-client.ts'

const ROOT = { accessKey: 'root', secretKey: 'the-secret-key-of-root' }

let folder: string
let cluster: JoinedGroups
let device: MqttClient
const received: string[] = []

/** A persistent session, which the client resumes by itself if a slow election has cost it the connection. */
function connectDevice(clientId: string): Promise<MqttClient> {
  const password = createHmac('sha1', ROOT.secretKey).update(clientId).digest('base64')
  const options = { clientId, username: ROOT.accessKey, password, clean: false }
  return connectAsync(`mqtt://${cluster.member(1).mqttEndpoint}`, options)
}

function connectApplication(): Promise<AmqpClient> {
  const { amqpEndpoint, dataFolder } = cluster.member(1)
  const tls = {
    transport: 'tls',
    servername: 'localhost',
    ca: readFileSync(join(dataFolder, 'tls', 'ca.crt')),
  }
  return connectAmqp(amqpEndpoint, { ...tls, username: ROOT.accessKey, password: ROOT.secretKey })
}

/** Consumes from a queue and a topic over AMQP. `bodies` collects what each delivers. */
async function openDestinations(queue: string, topic: string) {
  const client = await connectApplication()
  const bodies = [
    await client.receive({ address: queue }),
    await client.receive({ address: topic, capabilities: ['topic'] }),
  ]
  return {
    bodies,
    send: (body: string) => Promise.all([queue, topic].map((to) => client.send(to, { body }))),
  }
}

async function json(...args: readonly string[]): Promise<unknown> {
  return JSON.parse(await cluster.cli(1, ...args, '--json'))
}

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'dledger-home-group-'))
  const firstUserFile = join(folder, 'root.yaml')
  writeFileSync(firstUserFile, stringify(ROOT), { mode: 0o600 })
  const config = { auth: { mode: 'enforce', firstUserFile }, topics: { autoCreate: true } }
  // The home group has no listener of its own.
  cluster = await JoinedGroups.start({
    group: (index) => ({
      config,
      user: ROOT,
      count: index === 0 ? 3 : 1,
      mqtt: index === 1,
      amqp: index === 1,
    }),
  })
})

afterAll(async () => {
  try {
    await device?.endAsync(true)
  } finally {
    await cluster.close()
    rmSync(folder, { recursive: true, force: true })
  }
})

test('an AMQP queue and topic are created on first use, and deliver', async () => {
  const amqp = await openDestinations('jobs', 'prices')
  await amqp.send('one')
  await expect.poll(() => amqp.bodies, WAIT).toEqual([['one'], ['one']])
})

test('destinations and their consumer groups stay in the home group, which cannot be drained', async () => {
  expect(await cluster.cli(1, 'cluster', 'sync')).not.toContain('JMS_')
  await cluster.cli(1, 'topic', 'extend', '--all')
  const { groups } = JSON.parse(await cluster.cli(1, 'cluster', 'list', '--json'))
  expect(groups).toMatchObject([{ topicCount: 2 }, { topicCount: 0, consumerGroupCount: 0 }])
  await expect(cluster.cli(1, 'topic', 'extend', 'jobs')).rejects.toThrow('has a JMS queue or subscription')
  await expect(cluster.cli(1, 'cluster', 'drain', groupName(0), '--dry-run')).rejects.toThrow(
    /it holds the AMQP state \(\d connections?, 0 subscriptions, 1 queue\)/,
  )
})

test('a topic with queues in both groups takes a consumer only if the other group has never used it', async () => {
  await Promise.all(['unused', 'spread'].map((name) => cluster.cli(1, 'topic', 'create', name)))
  const client = await connectApplication()
  const bodies = await client.receive({ address: 'unused' })
  await cluster.cli(1, 'produce', 'unused', 'x')
  await expect.poll(() => bodies, WAIT).toHaveLength(1)
  while ((await cluster.member(1).admin.storedMessages('spread', [groupName(1)])) === 0)
    await cluster.cli(1, 'produce', 'spread', 'x')
  await expect((await connectApplication()).receive({ address: 'spread' })).rejects.toThrow(
    'topic spread also has queues in broker group broker-b',
  )
})

test('a publish is stored in the home group, where consumers, queries and traces find it', async () => {
  await cluster.member(1).admin.createTopic('orders')
  await cluster.member(1).admin.call('CreateTopic', { name: 'commands', brokerGroups: [groupName(1)] })
  device = await connectDevice('device')
  device.on('message', (_, payload) => received.push(payload.toString()))
  await device.subscribeAsync('#', { qos: 2 })
  await device.publishAsync('orders/17', 'paid', { qos: 2 })
  await device.publishAsync('orders/17', '', { qos: 2 })
  const { admin } = cluster.member(1)
  expect(await admin.storedMessages('orders', [groupName(0)])).toBe(2)
  expect(await cluster.cli(1, 'consume', 'orders', '-g', 'billing', '-n', '2')).toContain('paid')
  const { messages } = (await json('message', 'search', 'orders', 'paid')) as {
    messages: { messageId: string }[]
  }
  expect(messages).toMatchObject([{ properties: { originMqttTopic: 'orders/17', clientId: 'device' } }])
  expect(await json('trace', messages[0]?.messageId ?? '')).toMatchObject({
    message: { tag: 'MQTT_COMMON' },
    groups: [{ group: 'billing', state: 'done' }],
  })
  await vi.waitFor(() => expect(received).toEqual(['paid', '']), WAIT)
})

test('a queue, a topic and the relay of sends to devices work, also after the leader of the home group has died', async () => {
  const amqp = await openDestinations('tasks', 'rates')
  const properties = ['--property', 'originMqttTopic=commands/17', '--property', 'qosLevel=2']
  const send = (body: string) =>
    Promise.all([amqp.send(body), cluster.cli(1, 'produce', 'commands', body, ...properties)])
  await send('before')
  await expect.poll(() => amqp.bodies, WAIT).toEqual([['before'], ['before']])
  await expect.poll(() => received, WAIT).toContain('before')
  expect(await cluster.member(1).admin.storedMessages('tasks', [groupName(0)])).toBe(1)
  await (await cluster.group(0).healthy()).signal('SIGKILL')
  await send('after')
  const both = ['before', 'after']
  await expect.poll(() => [...amqp.bodies, received.slice(2)], WAIT).toEqual([both, both, both])
})

test('the calls between the groups leave no audit record', () => {
  for (const member of cluster.group(0).members) expect(member.log()).not.toContain('cluster call')
})
