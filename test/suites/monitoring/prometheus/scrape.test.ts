/** A real Prometheus scrapes a loaded cluster: a group of three members joined with a group of one, whose standby is not scraped. */
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { runCli } from '../../../../harness/clients/cli.ts'
import type { Member } from '../../../../harness/member.ts'
import { sleep } from '../../../../harness/wait.ts'
import { TestCluster, WAIT } from '../../browser/support/cluster.ts'
import { seedDemo, startTraffic } from '../../browser/support/demo.ts'
import { DASHBOARD, PANEL_QUERIES, RULES } from '../shipped.ts'
import { Prometheus } from './server.ts'

const SELECTOR = /\b(?:(?:rocketmq|process|nodejs)_\w+|up)\b(?:\{[^}]*\})?/g
/** These describe the machine that runs the test. rules.test.ts checks them with synthetic series. */
const HOST_ALERTS =
  'DledgerDiskSpaceLow|DledgerDiskFull|DledgerDiskSlow|DledgerFsyncSlow|DledgerFrequentElections'
const BATCH = 20
const BATCHES = 20

let cluster: TestCluster
let prometheus: Prometheus
let members: Member[]
let clusterName = ''

beforeAll(async () => {
  cluster = await TestCluster.start({ groups: 2, members: [3, 1] })
  members = cluster.joined.groups.flatMap((group) => group.members)
  prometheus = await Prometheus.start(members.map(instanceOf))
  const standby = await cluster.joined.group(1).joining(2)
  cluster.joined.group(1).members.push(standby)
  await vi.waitFor(async () => expect((await cluster.joined.group(1).states()).has(standby)).toBe(true), WAIT)
  const place = ['--id', '2', '--peer', standby.peerAddress, '--client', standby.endpoint]
  await runCli([
    'member',
    'add',
    '--standby',
    '--site',
    'west',
    ...place,
    '-e',
    cluster.joined.member(1).endpoint,
  ])
  await seedDemo(cluster)
  await cluster.cli('quota', 'set', 'namespace', 'staging', '--connections', '50')
  const stop = await startTraffic(cluster)
  try {
    for (let scrape = 0; scrape < 3; scrape++) await nextScrape()
  } finally {
    await stop()
  }
  clusterName =
    (await prometheus.query('last_over_time(rocketmq_dledger_role[1m])'))[0]?.labels['cluster'] ?? ''
})

afterAll(async () => {
  await prometheus?.close()
  await cluster?.close()
})

test('every panel query returns series with the labels of its legend', async () => {
  await vi.waitFor(async () => {
    const problems: string[] = []
    for (const { title, expr, legendFormat } of PANEL_QUERIES) {
      const samples = await prometheus.query(expand(expr))
      const legends = samples.map(({ labels }) =>
        legendFormat.replace(/\{\{(\w+)\}\}/g, (all, name: string) => labels[name] ?? all),
      )
      if (!samples.some(({ value }) => Number.isFinite(value))) problems.push(`${title}: no data`)
      if (legends.some((legend) => legend.includes('{{')))
        problems.push(`${title}: a legend label is missing`)
      if (new Set(legends).size < legends.length) problems.push(`${title}: two series share a legend`)
    }
    expect(problems).toEqual([])
  }, WAIT)
})

test('every selector and grouping label of a panel or an alert matches series', async () => {
  const problems: string[] = []
  for (const { expr } of [...PANEL_QUERIES, ...RULES]) {
    await prometheus.query(expand(expr))
    const known = new Set<string>()
    const selectors = expand(expr).match(SELECTOR) ?? []
    expect(selectors, expr).not.toEqual([])
    for (const selector of selectors) {
      const samples = await prometheus.query(`last_over_time(${selector}[5m])`)
      if (samples.length === 0) problems.push(`no series: ${selector}`)
      for (const name of samples.flatMap(({ labels }) => Object.keys(labels))) known.add(name)
    }
    const summary = RULES.find((rule) => rule.expr === expr)?.annotations.summary ?? ''
    const used = `${expr} ${summary}`.matchAll(/(?<=\b(?:by|on) \()[^)]+|(?<=\$labels\.)\w+/g)
    for (const name of [...used].flatMap(([list]) => list.split(', '))) {
      if (!known.has(name)) problems.push(`no label ${name}: ${expr}`)
    }
  }
  expect(problems).toEqual([])
})

test('the variables offer the cluster, its broker groups and its topics', async () => {
  const offered: Record<string, string[]> = {}
  for (const { name, query } of DASHBOARD.templating.list.filter(({ type }) => type === 'query')) {
    const [, selector = '', label = ''] = /^label_values\((.+), (\w+)\)$/.exec(query) ?? []
    const samples = await prometheus.query(`count by (${label}) (last_over_time(${expand(selector)}[5m]))`)
    offered[name] = samples.map(({ labels }) => labels[label] ?? '').sort()
  }
  expect(offered).toEqual({
    cluster: [expect.stringMatching(/./)],
    group: ['broker-a', 'broker-b'],
    topic: expect.arrayContaining(['orders', 'page-views', 'payments']),
  })
})

test('a healthy cluster raises no alert, except for the dead letters of the demo', async () => {
  await vi.waitFor(async () => expect(await firing(`${HOST_ALERTS}|DledgerDeadLetters`)).toEqual([]), WAIT)
})

test('a new dead letter raises an alert for its consumer group', async () => {
  await cluster.call('dledger.v1.Admin/CreateGroup', { name: 'strict', start: 'earliest', attemptsMax: 1 })
  const consumer = (await cluster.client()).consumer({ topic: 'orders', group: 'strict' })
  const [message] = await consumer.receive({ waitMs: 20_000 })
  await nextScrape()
  await message?.changeInvisible(0)
  const alert = 'ALERTS{alertname="DledgerDeadLetters", consumer_group="strict", topic="orders"}'
  await vi.waitFor(async () => expect(await prometheus.query(alert)).toHaveLength(1), WAIT)
})

test('each message is counted once, also across a change of leader', async () => {
  await cluster.call('dledger.v1.Admin/CreateTopic', { name: 'counted' })
  await cluster.call('dledger.v1.Admin/CreateGroup', { name: 'counter', start: 'earliest' })
  const client = await cluster.client()
  const consumer = client.consumer({ topic: 'counted', group: 'counter', invisibleMs: 600_000 })
  const send = (): Promise<unknown> =>
    client.sendBatch(
      'counted',
      Array.from({ length: BATCH }, () => ({ body: 'x' })),
    )
  const exchange = async (batches: number): Promise<void> => {
    for (let batch = 0; batch < batches; batch++) await send()
    for (let left = batches * BATCH; left > 0;) {
      const messages = await consumer.receive({ batchSize: 32 })
      await Promise.all(messages.map((message) => message.ack()))
      left -= messages.length
    }
  }
  // Prometheus cannot see an increase that precedes the first sample of a series, so each leader starts with a batch.
  const exchangeOnLeader = async (): Promise<void> => {
    await exchange(1)
    await nextScrape()
    await exchange(BATCHES - 1)
    await nextScrape()
  }
  const startMs = Date.now()
  await nextScrape()
  await exchangeOnLeader()
  const [successor] = cluster.group.others(await cluster.group.healthy())
  await cluster.cli('member', 'transfer', String(successor?.id))
  await cluster.group.healthy()
  await exchangeOnLeader()
  await nextScrape()

  const sent = 2 * BATCHES * BATCH
  const endMs = Date.now()
  const window = `${endMs - startMs}ms`
  for (const direction of ['in', 'out']) {
    const total = `sum(max_over_time(rocketmq_messages_${direction}_total{topic="counted"}[${window}]))`
    expect(await prometheus.query(total, endMs)).toEqual([{ labels: {}, value: sent }])
    const [rate] = await prometheus.query(
      expand(panelQuery(`Messages ${direction}`), 'counted', window),
      endMs,
    )
    // rate() extrapolates to the ends of the window. Counting on a second member would double the result.
    const share = ((rate?.value ?? 0) * (endMs - startMs)) / 1000 / sent
    expect(share, direction).toBeGreaterThan(0.8)
    expect(share, direction).toBeLessThan(1.5)
  }

  await send()
  await vi.waitFor(async () => expect(await panelValue('Consumer lag', 'counted')).toBe(BATCH), WAIT)
})

test('killed members raise the alerts for a member, a lost quorum and a whole group', async () => {
  const [first, second] = cluster.group.members as [Member, Member]
  await first.signal('SIGKILL')
  await vi.waitFor(async () => {
    const down = await prometheus.query('ALERTS{alertname="DledgerMemberDown", alertstate="firing"}')
    expect(down.map(({ labels }) => labels['instance'])).toEqual([instanceOf(first)])
    expect(await panelValue('Members down')).toBe(1)
    expect(await panelValue('Groups without a leader')).toBe(0)
  }, WAIT)

  await second.signal('SIGKILL')
  await cluster.joined.member(1).signal('SIGKILL')
  await vi.waitFor(async () => {
    const critical = (await firing(HOST_ALERTS)).filter((alert) => /NoLeader|GroupDown/.test(alert))
    expect(critical).toEqual(['DledgerGroupDown broker-b', 'DledgerNoLeader broker-a'])
    expect(await panelValue('Members down')).toBe(3)
    expect(await panelValue('Groups without a leader')).toBe(2)
  }, WAIT)
})

function instanceOf(member: Member): string {
  return new URL(cluster.url(member)).host
}

/** Substitutes the variables as Grafana does. */
function expand(expr: string, topic = '.*', window = '5m'): string {
  return expr
    .replaceAll('$cluster', clusterName)
    .replaceAll('$group', '.*')
    .replaceAll('$topic', topic)
    .replaceAll('$__rate_interval', window)
}

function panelQuery(title: string): string {
  return PANEL_QUERIES.find((query) => query.title === title)?.expr ?? ''
}

async function panelValue(title: string, topic?: string): Promise<number | undefined> {
  return (await prometheus.query(expand(panelQuery(title), topic)))[0]?.value
}

/** The name and broker group of each firing alert whose name does not match `except`. */
async function firing(except: string): Promise<string[]> {
  const alerts = await prometheus.query(`ALERTS{alertname!~"${except}"}`)
  return alerts.map(({ labels }) => `${labels['alertname']} ${labels['group']}`).sort()
}

/** Waits until every member has answered a scrape that began after this call. */
async function nextScrape(): Promise<void> {
  // Prometheus can move the timestamp of a scrape by a few milliseconds.
  await sleep(10)
  const query = `timestamp(rocketmq_dledger_role) > ${Date.now() / 1000}`
  await vi.waitFor(async () => expect(await prometheus.query(query)).toHaveLength(members.length), WAIT)
}
