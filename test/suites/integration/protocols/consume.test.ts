/** Offsets, pulls, dead letters and resets on a real group, each seen again at the next leader. */
import { afterAll, beforeAll, expect, test } from 'vitest'
import { runCli } from '../../../../harness/clients/cli.ts'
import { RawClient } from '../../../../harness/clients/raw-client.ts'
import { Group } from '../../../../harness/group.ts'
import type { Member } from '../../../../harness/member.ts'
import { PullClient } from '../../../support/clients/pull-client.ts'
import type { Message } from '../../../../src/rpc/generated/apache-definition.ts'
import { Code } from '../../../../src/rpc/generated/apache-enums.ts'
import type { MessagingServiceCalls } from '../../../../src/rpc/generated/apache-service.ts'
import { openClient } from '../../../../src/rpc/client.ts'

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

async function transferLeadership(): Promise<void> {
  const { id, endpoint } = await follower()
  await runCli(['member', 'transfer', String(id), '-e', endpoint])
  await group.healthy()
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
  const waiting = pulls.pull({ ...queue, group: 'p', offset: 10, messagesMax: 4, waitMs: 120_000 })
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
    while (messages.length < 2)
      messages.push(...(await client.receive('orders', 'shop', { invisibleS: 600 })).messages)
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
  await transferLeadership()
  expect(await redrive()).toMatchObject({ moved: 0, reason: '' })
  expect(sorted(await atFollower((client) => client.drain('orders', 'shop', 2)))).toEqual(['one', 'two'])
  const reset = { group: 'shop', topic: 'orders', to: 'earliest' }
  await atFollower((_, { admin }) => admin.call('ResetOffsets', reset))
  await transferLeadership()
  expect(await atFollower((client) => client.drain('orders', 'shop', 2))).toHaveLength(2)
})
