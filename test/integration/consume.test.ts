/** Offsets, pulls, dead letters, resets and redeliveries on a real group, each seen again after the leader was killed. */
import { afterAll, beforeAll, expect, test } from 'vitest'
import { RawClient } from '../../harness/clients/raw-client.ts'
import { Group } from '../../harness/group.ts'
import type { Member } from '../../harness/member.ts'
import { sleep } from '../../harness/wait.ts'
import { parseReceiptHandle } from '../../src/broker/machine/consume/receipt-handle.ts'
import { PullClient } from '../../src/client/pull-client.ts'
import type { Message } from '../../src/rpc/generated/apache-definition.ts'
import { Code } from '../../src/rpc/generated/apache-enums.ts'
import type { MessagingServiceCalls } from '../../src/rpc/generated/apache-service.ts'
import { openClient } from '../../src/rpc/client.ts'

const INVISIBLE_S = 10
const EXPIRIES = 1_000
const LATE_MS_P99 = 200
const ACROSS_A_KILL = 20
const LATE_MS_MAX_ACROSS_A_KILL = 2_000
const RECEIVERS = 8
const SENT_AT_ONCE = 20
const SEND_EVERY_MS = 80

let group: Group

beforeAll(async () => {
  group = await Group.start()
})

afterAll(async () => group.close())

/** Kills the leader, waits for the next one, starts the killed member again and waits until all is well. */
async function killLeader(): Promise<void> {
  const leader = await group.leader()
  await leader.signal('SIGKILL')
  await group.leader()
  leader.start()
  await group.healthy()
}

async function follower(): Promise<Member> {
  const leader = await group.leader()
  return group.others(leader)[0] as Member
}

/** How late a message came again: by the leader's log time, and at the most as its client saw it. */
interface Lateness {
  readonly logMs: number
  readonly clientMs: number
}

const bodies = (messages: readonly { readonly body: Uint8Array }[]): string[] =>
  messages.map(({ body }) => Buffer.from(body).toString())

test('pulled messages and stored offsets are the same at the next leader', async () => {
  const at = await follower()
  await at.admin.createTopic('pulled', 1)
  const raw = new RawClient(at.endpoint)
  const pulls = new PullClient(group.endpoints)
  const queue = { topic: 'pulled', queueId: 0 }
  await raw.send(
    'pulled',
    Array.from({ length: 10 }, (_, i) => ({ body: `m${i}`, system: { tag: i < 5 ? 'a' : 'b' } })),
  )
  const first = await pulls.pull({ ...queue, group: 'p', offset: 0, messagesMax: 4, waitMs: 0 })
  expect([bodies(first.messages), first.nextOffset]).toEqual([['m0', 'm1', 'm2', 'm3'], 4])
  await pulls.updateOffset('p', queue, first.nextOffset)
  const waiting = pulls.pull({ ...queue, group: 'p', offset: 10, messagesMax: 4, waitMs: 15_000 })
  await killLeader()
  expect(await pulls.getOffset('p', queue)).toBe(4)
  expect(await pulls.queryOffset(queue, 'end')).toBe(10)
  expect(await pulls.queryOffset(queue, { timeMs: 1 })).toBe(0)
  const tagged = await pulls.pull({
    ...queue,
    group: 'p',
    offset: 4,
    messagesMax: 32,
    waitMs: 0,
    expression: 'b',
  })
  expect([bodies(tagged.messages), tagged.nextOffset]).toEqual([['m5', 'm6', 'm7', 'm8', 'm9'], 10])
  await expect(
    pulls.pull({ ...queue, group: 'p', offset: 12, messagesMax: 1, waitMs: 0 }),
  ).rejects.toMatchObject({ code: 'ILLEGAL_OFFSET' })
  await raw.send('pulled', [{ body: 'late' }])
  expect(bodies((await waiting).messages)).toEqual(['late'])
  pulls.close()
  raw.close()
})

/** Runs `use` with a client of a member that does not lead. */
async function atFollower<T>(use: (client: RawClient, member: Member) => Promise<T>): Promise<T> {
  const member = await follower()
  const client = new RawClient(member.endpoint, 'worker')
  try {
    return await use(client, member)
  } finally {
    client.close()
  }
}

async function forward(message: Message, receiptHandle: string): Promise<number | undefined> {
  const { endpoint } = await follower()
  const service = 'apache.rocketmq.v2.MessagingService'
  const client = openClient<MessagingServiceCalls>({ service, address: endpoint })
  const messageId = message.systemProperties?.messageId ?? ''
  const request = { group: { name: 'shop' }, topic: { name: 'orders' }, receiptHandle, messageId }
  const options = { timeoutMs: 10_000, metadata: { 'x-mq-client-id': 'worker' } }
  const { status } = await client.call('ForwardMessageToDeadLetterQueue', request, options)
  client.close()
  return status?.code
}

test('a message that is given up is a dead letter of its group, comes back by a redrive, and a reset begins anew', async () => {
  const sorted = (messages: readonly Message[]) => bodies(messages).toSorted((a, b) => a.localeCompare(b))
  const handleOf = (message: Message): string => message.systemProperties?.receiptHandle ?? ''
  const got = await atFollower(async (client, { admin }) => {
    await admin.createTopic('orders', 2)
    await client.send('orders', [{ body: 'one' }, { body: 'two' }])
    const messages: Message[] = []
    while (messages.length < 2) messages.push(...(await client.receive('orders', 'shop')).messages)
    return messages
  })
  const [one, two] = got as [Message, Message]
  expect(await forward(one, handleOf(one))).toBe(Code.OK)
  // One official client names the message alone.
  expect(await forward(two, '')).toBe(Code.OK)
  await killLeader()
  expect(await forward(one, handleOf(one))).toBe(Code.OK)
  const dead = await atFollower((client) => client.receive('%DLQ%shop', 'undertaker'))
  expect(sorted(dead.messages)).toEqual(['one', 'two'])
  expect(dead.messages[0]?.systemProperties?.deadLetterQueue).toMatchObject({ topic: 'orders' })
  const redrive = () =>
    atFollower((_, { admin }) => admin.call('RedriveDeadLetters', { group: 'shop', max: 100 }))
  expect(await redrive()).toMatchObject({ moved: 2, reason: '' })
  await killLeader()
  expect(await redrive()).toMatchObject({ moved: 0, reason: '' })
  expect(sorted(await atFollower((client) => client.drain('orders', 'shop', 2)))).toEqual(['one', 'two'])
  const reset = { group: 'shop', topic: 'orders', to: 'earliest' }
  await atFollower((_, { admin }) => admin.call('ResetOffsets', reset))
  await killLeader()
  expect(await atFollower((client) => client.drain('orders', 'shop', 2))).toHaveLength(2)
})

/**
 * Receives everything in `topic` once, then again when its invisible time is over. What is sent `paced` comes due over
 * several seconds; only of what is not paced is known when its client had it first.
 */
async function lateness(
  topic: string,
  count: number,
  paced: boolean,
  meanwhile: () => Promise<void>,
): Promise<Lateness[]> {
  const member = await follower()
  await member.admin.createTopic(topic, 8)
  const clients = Array.from({ length: RECEIVERS }, (_, i) => new RawClient(member.endpoint, `receiver-${i}`))
  const [sender] = clients as [RawClient]
  const send = async (): Promise<void> => {
    for (let sent = 0; sent < count; sent += SENT_AT_ONCE) {
      const part = Array.from({ length: Math.min(SENT_AT_ONCE, count - sent) }, (_, i) => ({
        body: `${sent + i}`,
      }))
      await sender.send(topic, part)
      if (paced) await sleep(SEND_EVERY_MS)
    }
  }
  if (!paced) await send()
  const first = new Map<string, { readonly deadline: number; readonly dueMs: number }>()
  const late = new Map<string, Lateness>()
  const receive = async (client: RawClient): Promise<void> => {
    while (late.size < count) {
      // When all messages are there the first delivery begins between asking and the answer.
      const askedMs = performance.now()
      const { messages } = await client.receive(topic, 'slow', { invisibleS: INVISIBLE_S, waitMs: 5_000 })
      const atMs = performance.now()
      for (const { systemProperties: system } of messages) {
        const id = system?.messageId ?? ''
        const deadline = parseReceiptHandle(system?.receiptHandle ?? '')?.deadline ?? 0
        const before = first.get(id)
        if (before === undefined) first.set(id, { deadline, dueMs: askedMs + INVISIBLE_S * 1_000 })
        else if (system?.deliveryAttempt === 2) {
          const logMs = deadline - INVISIBLE_S * 1_000 - before.deadline
          late.set(id, { logMs, clientMs: atMs - before.dueMs })
        }
      }
    }
  }
  await Promise.all([...clients.map(receive), meanwhile(), ...(paced ? [send()] : [])])
  for (const client of clients) client.close()
  return [...late.values()]
}

/** The value that 99 in 100 do not exceed. */
function p99(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[Math.ceil(0.99 * values.length) - 1] ?? Number.POSITIVE_INFINITY
}

test('of 1,000 messages whose invisible time ends 99 in 100 come again within 200 ms', async () => {
  const late = await lateness('expiring', EXPIRIES, true, () => Promise.resolve())
  expect(late).toHaveLength(EXPIRIES)
  const inLog = late.map(({ logMs }) => logMs)
  console.log(`p99 of ${EXPIRIES} redeliveries: ${p99(inLog)} ms late`)
  // None is early: nothing is given to somebody else while it is hidden.
  expect(Math.min(...inLog)).toBeGreaterThanOrEqual(0)
  expect(p99(inLog)).toBeLessThan(LATE_MS_P99)
})

test('messages that come due around the death of the leader come again within 2 s', async () => {
  const late = await lateness('dying', ACROSS_A_KILL, false, async () => {
    await sleep(INVISIBLE_S * 1_000 - 1_500)
    await killLeader()
  })
  const latest = Math.max(...late.map(({ clientMs }) => clientMs))
  console.log(`across the death of the leader: at most ${latest.toFixed(0)} ms late at the client`)
  expect(late).toHaveLength(ACROSS_A_KILL)
  expect(latest).toBeLessThan(LATE_MS_MAX_ACROSS_A_KILL)
})
