/** `dledger-cli amqp` and `mqtt`, and the metrics of both protocols, in a cluster of two broker groups. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { cliProgram } from '../../../../harness/clients/cli.ts'
import { shellWord } from '../../../../src/base/text/shell-word.ts'
import { TestCluster, WAIT } from '../../browser/support/cluster.ts'
import {
  connectApplication,
  durableTopic,
  openConsumer,
  sendTexts,
} from '../../../support/clients/amqp-application.ts'
import { Page } from '../../../support/metrics-page.ts'
import { connectDevice } from '../../../support/clients/mqtt-device.ts'
import { textOf } from '../../../support/tree.ts'

let cluster: TestCluster

beforeAll(async () => {
  cluster = await TestCluster.start({
    groups: 2,
    mqtt: true,
    amqp: true,
    config: { amqp: { autoCreateTopics: true } },
  })
})

afterAll(() => cluster.close())

/** The commands go through the group that does not store the state. */
function cliOf(protocol: string): (...args: string[]) => Promise<string> {
  return (...args) => cluster.joined.cli(1, protocol, ...args)
}

/** Runs a command on a terminal, answers no, and returns the screen. */
async function declined(...args: string[]): Promise<string> {
  const words = [process.execPath, cliProgram(), ...args, '-e', cluster.joined.member(1).endpoint]
  const child = spawn('script', ['-qec', words.map(shellWord).join(' '), '/dev/null'])
  let screen = ''
  child.stdout.on('data', (chunk: Buffer) => {
    const wasAsked = screen.includes('[y/N]')
    screen += chunk.toString()
    if (!wasAsked && screen.includes('[y/N]')) child.stdin.write('n\n')
  })
  expect([(await once(child, 'close'))[0], screen]).toEqual([
    1,
    expect.stringContaining('Nothing was changed'),
  ])
  return screen
}

async function scrape(): Promise<Page> {
  const urls = [0, 1].map((group) => `${cluster.url(cluster.joined.member(group))}metrics`)
  const pages = await Promise.all(urls.map(async (url) => (await fetch(url)).text()))
  return new Page(pages.join('\n'))
}

function undocumented(page: Page, protocol: string): string[] {
  const reference = textOf('docs/reference/metrics.md')
  const names =
    page.text.match(new RegExp(`(?<=^# TYPE )rocketmq_dledger_${protocol}_\\w+`, 'gm')) ??
    expect.fail(page.text)
  return names.filter((name) => !new RegExp(`\`${name}[{\`]`).test(reference))
}

test('an operator inspects, disconnects and deletes AMQP state through any broker group', async () => {
  const cli = cliOf('amqp')
  const shop = await connectApplication(cluster.joined.member(0), 'shop')
  const billing = await connectApplication(cluster.joined.member(1), 'billing')
  const audit = await openConsumer(shop, 'audit', durableTopic('prices'))
  await openConsumer(shop, 'idle', { address: 'archive' })
  await sendTexts(billing, 'prices', 'low', 'high')
  await sendTexts(billing, 'orders.in', 'one', 'two', 'three')
  await once(await openConsumer(billing, 'work', { address: 'orders.in' }, 1), 'message')
  const replies = billing.open_sender({
    target: { address: '', dynamic: true, capabilities: ['temporary-queue'] },
  })
  await once(replies, 'sender_open')
  await sendTexts(shop, replies.target.address, 'reply')

  const [summary, connections, queues, subscriptions] = await Promise.all([
    cli('summary'),
    cli('connection', 'list', '--member', 'broker-b/1', '--json'),
    cli('queue', 'list', '--by-backlog'),
    cli('subscription', 'list', '--contains', 'shop'),
  ])
  expect(summary).toMatch(/^Broker group +broker-a\n[^]*^ +1 on broker-b\/1\n[^]*^Waiting +5\nIn flight +1$/m)
  expect(JSON.parse(connections)).toMatchObject({
    connections: [{ containerId: 'billing', linkCount: 1, temporaryCount: 1, inFlight: 1 }],
    total: 1,
  })
  expect(queues).toMatch(
    /^orders\.in +1 +2 +1 +JMS_QUEUE_orders\.in\n\$temporary\S+ +0 +1 +0 +-\narchive +1 +0 +0 /m,
  )
  expect(
    (await cluster.call('dledger.v1.Clients/List', { group: 'JMS_QUEUE_orders|2Ein' })).clients,
  ).toMatchObject([{ clientId: 'billing', brokerGroup: 'broker-b', memberId: 1 }])
  const connectionId = String(JSON.parse(connections).connections[0].id)
  const subscriptionId =
    /^ *(\d+) +audit +shop +prices +durable +1 +2 +0 /m.exec(subscriptions)?.[1] ?? expect.fail(subscriptions)
  expect(await cli('connection', 'show', connectionId)).toMatch(
    /^Client id +billing$[^]*^orders\.in +queue /m,
  )

  expect(await declined('topic', 'delete', 'prices')).toMatch(
    /2 messages \(2 unconsumed\), 0 delayed[^]*audit of shop \(durable, backlog 2, 0 in flight\)/,
  )
  expect(
    await declined('group', 'reset', 'JMS_QUEUE_orders|2Ein', '--topic', 'orders|2Ein', '--latest'),
  ).toContain('skips 3 unconsumed')

  const page = await scrape()
  expect(page.by('group', 'rocketmq_dledger_amqp_backlog_messages')).toEqual({ 'broker-a': 5 })
  expect(page.by('group', 'rocketmq_dledger_amqp_connections')).toEqual({ 'broker-a': 1, 'broker-b': 1 })
  expect(undocumented(page, 'amqp')).toEqual([])

  await Promise.all([
    expect(cli('subscription', 'delete', subscriptionId)).rejects.toThrow('2 unconsumed messages: add --yes'),
    expect(cli('connection', 'disconnect', subscriptionId)).rejects.toThrow('there is no AMQP connection'),
  ])
  const changes = await Promise.all([
    cli('connection', 'disconnect', connectionId),
    cli('subscription', 'delete', subscriptionId, '--yes', '--json'),
  ])
  expect(changes.map((text) => text.trim())).toEqual([
    `Closed connection ${connectionId}.`,
    `{"deleted":${subscriptionId},"unconsumedMessages":2}`,
  ])
  await expect
    .poll(() => [billing.is_open(), audit.is_open(), shop.is_open()], WAIT)
    .toEqual([false, false, true])
  expect(await cluster.call('dledger.v1.Amqp/GetSummary', {})).toMatchObject({
    connections: 1,
    subscriptions: 0,
    temporaries: 0,
    backlog: 3,
    inFlight: 0,
  })
})

test('an operator inspects, disconnects and deletes MQTT state through any broker group', async () => {
  const cli = cliOf('mqtt')
  const away = await connectDevice(cluster.joined.member(0), 'away')
  await away.subscribeAsync('home/#', { qos: 1 })
  await away.endAsync()
  const lamp = await connectDevice(cluster.joined.member(1), 'lamp')
  for (const name of ['home/a', 'home/b'])
    await lamp.publishAsync(name, `on ${name}`, { qos: 1, retain: true })

  const [summary, sessions, filters, retained, raw] = await Promise.all([
    cli('summary'),
    cli('session', 'list', '--by-backlog', '--limit', '1', '--json'),
    cli('filter', 'list'),
    cli('retained', 'list', 'home/+'),
    cli('retained', 'show', 'home/b', '--raw'),
  ])
  expect(summary).toMatch(/^Broker group +broker-a\n[^]*^Connections +1 on broker-b\/1\n[^]*^Waiting +2$/m)
  expect(JSON.parse(sessions)).toMatchObject({ sessions: [{ clientId: 'away', backlog: 2 }], total: 2 })
  expect(filters).toMatch(/^home\/# +1 +0 +2$/m)
  expect(retained).toMatch(/^home\/a .* never .*\nhome\/b /m)
  expect(raw).toBe('on home/b')

  const page = await scrape()
  expect(page.by('group', 'rocketmq_dledger_mqtt_backlog_messages')).toEqual({ 'broker-a': 2 })
  expect(page.by('group', 'rocketmq_dledger_mqtt_published_total')).toEqual({ 'broker-a': 0, 'broker-b': 2 })
  expect(page.sum('rocketmq_dledger_retention_lost_messages_total', { kind: 'mqtt' })).toBe(0)
  expect(undocumented(page, 'mqtt')).toEqual([])

  await Promise.all([
    expect(cli('session', 'delete', 'away')).rejects.toThrow(
      '1 subscription and 2 unacknowledged messages: add --yes',
    ),
    expect(cli('retained', 'delete', '#')).rejects.toThrow('2 retained messages matching "#": add --yes'),
  ])
  const changes = await Promise.all([
    cli('session', 'disconnect', 'lamp'),
    cli('session', 'delete', 'away', '--yes'),
    cli('retained', 'delete', 'home/a', '--yes', '--json'),
  ])
  expect(changes.map((text) => text.trim())).toEqual([
    'Disconnected "lamp".',
    'Deleted session "away".',
    '{"filter":"home/a","dryRun":false,"messages":1}',
  ])
  await expect.poll(() => lamp.connected, WAIT).toBe(false)
  expect(await cluster.call('dledger.v1.Mqtt/GetSummary', {})).toMatchObject({ sessions: 1, retained: 1 })
})
