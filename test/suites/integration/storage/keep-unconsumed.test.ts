/**
 * Kept messages on three members. The backlogs are built first. Then the retention time passes, the segment that stored
 * them is deleted, the leader is killed, and the retention time passes again. Each test reads its own topics afterwards.
 */
import { randomUUID } from 'node:crypto'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { query } from '../../../../harness/clients/classic-calls.ts'
import type { Member } from '../../../../harness/member.ts'
import { WAIT } from '../../../../harness/wait.ts'
import { queueGroupName } from '../../../../src/base/amqp/names.ts'
import { TOPIC_TYPES } from '../../../../src/base/attributes/topic.ts'
import { MIB } from '../../../../src/base/units.ts'
import { RequestCode } from '../../../../src/frontends/classic/codes.ts'
import { propertiesText } from '../../../frontends/classic/message/classic-messages.ts'
import { connectDevice } from '../../../support/clients/mqtt-device.ts'
import { AgingGroup, numbered } from './aging-group.ts'

/** The quota for kept data is half of this size. */
const RETENTION_MIB = 192
/** More than the quota, but so little that the size limit deletes none of it. */
const HISTORY_MIB = 100

const ORDERS = numbered('order', 20)
const LETTERS = numbered('letter', 10)
const JOBS = numbered('job', 100)
const PAYMENTS = numbered('payment', 100)
const MAILS = numbered('mail', 16)
const EVENTS = numbered('event', 20)

let aging: AgingGroup

beforeAll(async () => {
  aging = await AgingGroup.start({ count: 3, retentionBytes: RETENTION_MIB * MIB })
  await aging.admin.createTopic('inbox', 4)
  await aging.send('inbox', ['expires before the topic keeps messages'])
  await aging.age()
  await keepForNobody()
  await keepForTwoGroups()
  await keepDeadLetters('shipping')
  await keepDeadLetters('refunds')
  await aging.cli('topic', 'update', '%DLQ%refunds', '--keep-unconsumed')
  await keepClaims()
  await keepForForward()
  await aging.turnLogOver()
  await aging.restart(aging.leader, 'SIGKILL')
  await aging.age()
})

afterAll(() => aging.close())

async function createKeepingTopic(name: string, queueCount = 1): Promise<void> {
  await aging.admin.createTopic(name, queueCount)
  await aging.admin.call('UpdateTopic', { name, keepUnconsumed: true })
}

async function keepForNobody(): Promise<void> {
  await aging.cli('topic', 'update', 'inbox', '--keep-unconsumed')
  for (const mail of MAILS) await aging.send('inbox', [mail])
}

test('a new group with the default start gets what a topic without groups has kept', async () => {
  expect((await aging.drain('inbox', 'first', MAILS.length)).toSorted()).toEqual(MAILS.toSorted())
})

async function keepForTwoGroups(): Promise<void> {
  await createKeepingTopic('orders')
  await aging.send('orders', ORDERS)
  await aging.consume('orders', 'fast', ORDERS.length)
  await aging.consume('orders', 'slow', 5)
}

test('a message stays until the slowest group has consumed it, and no longer', async () => {
  const rest = ORDERS.slice(5)
  expect(await aging.storedCount('orders')).toBe(rest.length)
  expect(await aging.drain('orders', 'fast', 0)).toEqual([])
  expect(await aging.drain('orders', 'slow', rest.length)).toEqual(rest)
  await aging.age()
  expect(await aging.storedCount('orders')).toBe(0)
})

/** The group fails all messages of a keeping topic. One reader consumes six of its dead letters, and another two. */
async function keepDeadLetters(group: string): Promise<void> {
  await createKeepingTopic(`${group}-in`)
  await aging.send(`${group}-in`, LETTERS)
  await aging.deadLetter(`${group}-in`, group, LETTERS.length)
  await aging.consume(`%DLQ%${group}`, `${group}-audit`, 2)
  await aging.consume(`%DLQ%${group}`, `${group}-alerts`, 6)
}

test('a dead letter is kept until all of its readers have consumed it', async () => {
  expect(await aging.drain('%DLQ%shipping', 'shipping-audit', 8)).toEqual(LETTERS.slice(2))
  expect(await aging.drain('%DLQ%shipping', 'shipping-alerts', 4)).toEqual(LETTERS.slice(6))
})

test('a dead letter topic with --keep-unconsumed waits for all of its readers', async () => {
  expect(await aging.drain('%DLQ%refunds', 'refunds-audit', 8)).toEqual(LETTERS.slice(2))
  expect(await aging.drain('%DLQ%refunds', 'refunds-alerts', 4)).toEqual(LETTERS.slice(6))
})

async function keepClaims(): Promise<void> {
  await aging.cli('amqp', 'queue', 'create', 'jobs')
  await aging.sendJms('jobs', JOBS)
  expect(await aging.prefetchJms({ address: 'jobs' }, JOBS.length)).toEqual(JOBS)
  await aging.admin.createTopic('payments', 2, TOPIC_TYPES.FIFO)
  await aging.admin.call('UpdateTopic', { name: 'payments', keepUnconsumed: true })
  await aging.admin.call('CreateGroup', { name: 'accounts', fifo: true })
  await aging.send('payments', PAYMENTS, { messageGroup: 'account-1' })
  await aging.park('payments', 'accounts')
}

test('a JMS queue that is reset to the earliest delivers the messages that a consumer had prefetched', async () => {
  await aging.cli('group', 'reset', queueGroupName('jobs'), '--topic', 'jobs', '--earliest')
  expect(await aging.prefetchJms({ address: 'jobs' }, JOBS.length)).toEqual(JOBS)
})

test('a FIFO group that is reset to the earliest gets its parked messages in order', async () => {
  await aging.cli('group', 'reset', 'accounts', '--topic', 'payments', '--earliest')
  expect(await aging.drain('payments', 'accounts', PAYMENTS.length)).toEqual(PAYMENTS)
})

/** The only group consumes everything, while the forward waits for its target. */
async function keepForForward(): Promise<void> {
  await createKeepingTopic('events')
  await aging.admin.createTopic('mirror', 1)
  await aging.cli('topic', 'forward', 'events', 'mirror')
  await aging.cli('topic', 'update', 'mirror', '--permission', 'read')
  await aging.send('events', EVENTS)
  await aging.consume('events', 'listeners', EVENTS.length)
}

test('a message stays until a forward has copied it, and no longer', async () => {
  expect(await aging.storedCount('events')).toBe(EVENTS.length)
  await aging.cli('topic', 'update', 'mirror', '--permission', 'read-write')
  expect(await aging.drain('mirror', 'mirrored', EVENTS.length)).toEqual(EVENTS)
  await aging.age()
  expect(await aging.storedCount('events')).toBe(0)
})

test('neither a late group nor a replay of more than the quota stops a sender, under any leader', async () => {
  await createKeepingTopic('clicks')
  await aging.admin.createTopic('mixed', 1, TOPIC_TYPES.MIXED)
  await aging.cli('amqp', 'queue', 'create', 'tasks')
  for (let half = 0; half < 2; half++) {
    await aging.fill('clicks', HISTORY_MIB / 2)
    expect(await aging.consume('clicks', 'billing', HISTORY_MIB / 2)).toHaveLength(HISTORY_MIB / 2)
    await aging.runRetention()
  }
  await expectAllSendersServed()

  await aging.cli('group', 'create', 'debug', '--from', 'earliest')
  await aging.consume('clicks', 'debug', 1)
  await expectBacklogBeyondQuota('debug')
  await expectAllSendersServed()

  await aging.admin.call('DeleteGroup', { name: 'debug' })
  await aging.cli('group', 'reset', 'billing', '--topic', 'clicks', '--earliest')
  await expectBacklogBeyondQuota('billing')
  await expectAllSendersServed()

  await aging.lead(aging.group.others(aging.leader)[0] as Member)
  await expectAllSendersServed()
  await expect.poll(() => aging.cli('status'), WAIT).toMatch(/\bHEALTHY\b/)
  await aging.group.sameDigest()
})

async function expectBacklogBeyondQuota(group: string): Promise<void> {
  expect((await aging.admin.describeGroup(group)).summary.lag).toBeGreaterThanOrEqual(HISTORY_MIB - 1)
}

/** Tries each kind of send that needs quota, after the leader has measured the kept messages. */
async function expectAllSendersServed(): Promise<void> {
  await aging.runRetention()
  await aging.send('clicks', ['click'])
  await aging.send('mixed', ['reminder'], { dueMs: aging.now + 60_000 })
  const properties = propertiesText({ UNIQ_KEY: randomUUID(), TRAN_MSG: 'true', PGROUP: 'shop' })
  const half = { producerGroup: 'shop', topic: 'mixed', queueId: 0, sysFlag: 4, flag: 0, properties }
  await query(aging.leader.endpoint, {
    code: RequestCode.SEND_MESSAGE,
    fields: { ...half, bornTimestamp: aging.now, reconsumeTimes: 0 },
    body: Buffer.from('half'),
  })
  await aging.sendJms('tasks', ['task'])
  const will = { topic: 'mixed/lamp', payload: Buffer.from('offline') }
  await (await connectDevice(aging.leader, 'lamp', { will })).endAsync()
}
