/** `migrate` from two brokers of Apache RocketMQ. APACHE_JARS can name a directory with the jars of another version. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { type Apache, launchBroker, startApacheBroker } from '../../../harness/apache.ts'
import { routed } from '../../../harness/clients/classic-calls.ts'
import { tryCli } from '../../../harness/clients/cli.ts'
import { apacheJars } from '../../../harness/java.ts'
import { serverPort } from '../../../harness/ports.ts'
import { killHard } from '../../../harness/processes.ts'
import { RequestCode } from '../../../src/frontends/classic/codes.ts'
import { readRecords } from '../../../src/frontends/classic/message/record-reader.ts'
import { TestCluster } from '../browser/support/cluster.ts'
import { Broker, idOf, kept, killedRun, migrate } from './clusters.ts'

const BACKLOG = 300
const KEYS = { messageDelayLevel: '1s 20s 1h' }
const folder = mkdtempSync(join(tmpdir(), 'dledger-migration-'))
let apache: Apache
let second: ReturnType<typeof launchBroker>
let cluster: TestCluster
let olds: Broker[]
let target: Broker
let args: string[]

beforeAll(async () => {
  const setting = { classPath: join(await apacheJars(process.env['APACHE_JARS'] ?? ''), '*'), folder }
  apache = await startApacheBroker(setting, KEYS)
  const port = await serverPort()
  const small = {
    mappedFileSizeCommitLog: 1 << 24,
    mappedFileSizeTimerLog: 1 << 20,
    diskMaxUsedSpaceRatio: 95,
  }
  const place = { node: 1, port, nameServer: apache.nameServer }
  second = launchBroker(setting, place, { ...KEYS, ...small, brokerName: 'broker-b' })
  cluster = await TestCluster.start({ remoting: { delayLevels: KEYS.messageDelayLevel } })
  await routed(apache.nameServer, 'broker-b')
  olds = [new Broker(apache.broker), new Broker(`127.0.0.1:${port}`)]
  target = new Broker(cluster.group.endpoints[0])
  args = ['--from', apache.nameServer, '-e', cluster.group.endpoints[0]]
})

afterAll(async () => {
  for (const broker of [...(olds ?? []), target]) broker?.[Symbol.dispose]()
  await Promise.all([apache?.close(), second && killHard(second), cluster?.close()])
  rmSync(folder, { recursive: true, force: true })
})

async function pending(topic: string): Promise<string[]> {
  const { body } = await target.call({ code: RequestCode.LIST_DELAYED_MESSAGES, fields: { topic } })
  return readRecords(body).map(idOf).sort()
}

test('a killed migration and its repeats copy everything once', async () => {
  const [a, b] = olds
  const hasTimers = (await a.call({ code: RequestCode.GET_BROKER_CONFIG })).body.includes(
    'timerWheelEnable=true',
  )
  for (const [index, old] of olds.entries()) {
    await old.createTopic('orders', 2)
    await old.createTopic('reminders', 1)
    for (const group of ['billing', 'audit']) await old.createGroup(group)
    for (const queueId of [0, 1]) {
      for (let n = 0; n < BACKLOG; n++) await old.send('orders', queueId, `${index}-${queueId}-${n}`)
      await old.reaches('orders', queueId, BACKLOG)
      await old.commit('audit', 'orders', queueId, 10)
      await old.commit('billing', 'orders', queueId, 200)
    }
  }
  const [dead, due, waiting] = await b.records('orders', 0)
  await b.sendBack('billing', dead, -1)
  await b.sendBack('billing', due, 1)
  await b.sendBack('billing', waiting, 3)
  await a.send('reminders', 0, 'delivered', { DELAY: 1 })
  await a.send('reminders', 0, 'in-an-hour', { DELAY: 3 })
  if (hasTimers) await b.send('reminders', 0, 'timed', { TIMER_DELIVER_MS: Date.now() + 7_200_000 })
  await b.reaches('%RETRY%billing', 0, 1)
  await a.reaches('reminders', 0, 1)
  await a.send('reminders', 0, 'soon', { DELAY: 2 })
  // As an operator stops the producers.
  for (const old of olds) await old.createTopic('orders', 2, 4)
  // RocketMQ 5 also notes how far each reader has pulled, which is no position.
  const offsets = async () =>
    (await a.call({ code: RequestCode.GET_ALL_CONSUMER_OFFSET })).body
      .toString()
      .split('"pullOffsetTable"')[0]
  const before = await offsets()

  await killedRun(args, async () => (await target.range({ topic: 'orders', queueId: 0 })).end > 0)
  const { code, stdout } = await tryCli(['migrate', ...args])
  const total = 4 * (BACKLOG - 10) + (hasTimers ? 7 : 6)
  expect
    .soft([code, stdout])
    .toEqual([0, expect.stringContaining(`Proven: the new cluster has all ${total} `)])
  expect.soft(stdout).not.toContain('does not let them be read')
  expect.soft(await offsets()).toBe(before)
  const { topics } = await cluster.call('dledger.v1.Admin/ListTopics', {})
  expect
    .soft(topics.map(({ name }) => name).filter((name) => !name.startsWith('%')))
    .toEqual(['orders', 'reminders'])
  for (const queueId of [0, 1, 2, 3]) {
    const originals = await olds[queueId >> 1].records('orders', queueId & 1)
    expect((await target.records('orders', queueId, 'audit')).map(kept)).toEqual(
      originals.slice(10).map(kept),
    )
    expect(await target.ids('orders', queueId, 'billing')).toEqual(originals.slice(200).map(idOf))
  }
  for (const topic of ['%RETRY%billing', '%DLQ%billing']) {
    expect((await target.records(topic, 0)).map(kept)).toEqual((await b.records(topic, 0)).map(kept))
  }
  expect(await pending('%RETRY%billing')).toEqual([idOf(waiting)])

  // It has now become due in both clusters.
  await a.reaches('reminders', 0, 2)
  await target.reaches('reminders', 0, 2)
  expect(await migrate(args)).toMatchObject({ code: 0, counts: { copied: 0, verified: total } })
  expect(await target.ids('reminders', 0)).toEqual(['delivered', 'soon'])
  expect(await pending('reminders')).toEqual(hasTimers ? ['in-an-hour', 'timed'] : ['in-an-hour'])
})

test('each delay of a message is copied, and an open transaction and a popped message fail the proof', async () => {
  const [a] = olds
  const isVersion5 = (await a.call({ code: RequestCode.GET_BROKER_CONFIG })).body.includes(
    'timerWheelEnable=true',
  )
  await a.send('reminders', 0, 'twin', { DELAY: 3 })
  await a.send('reminders', 0, 'half', { TRAN_MSG: 'true', PGROUP: 'shop' })
  if (isVersion5) {
    await a.send('reminders', 0, 'twin', { TIMER_DELIVER_MS: Date.now() + 7_200_000 })
    const times = { invisibleTime: 3_600_000, pollTime: 0, bornTime: Date.now() }
    const fields = {
      consumerGroup: 'audit',
      topic: 'orders',
      queueId: 0,
      maxMsgNums: 2,
      initMode: 0,
      ...times,
    }
    await a.call({ code: RequestCode.POP_MESSAGE, fields })
    await a.reaches('rmq_sys_wheel_timer', 0, 2)
  }
  const { code, obstacles, counts } = await migrate(args)
  expect(counts).toMatchObject({ copied: isVersion5 ? 2 : 1, missing: 0 })
  if (isVersion5)
    expect([code, ...obstacles.map(({ kind }) => kind)]).toEqual([1, 'transactions', 'in-flight'])
})

test("import skips the system topics and groups in a broker's own files", async () => {
  const { stdout } = await tryCli([
    'import',
    join(apache.store, 'config'),
    '--dry-run',
    '--json',
    ...args.slice(2),
  ])
  const taken = JSON.parse(stdout).entries.filter(
    ({ action, kind }) => action !== 'skip' && kind !== 'offsets',
  )
  expect(taken.map(({ name }) => name)).toEqual(['orders', 'reminders', 'audit', 'billing'])
})
