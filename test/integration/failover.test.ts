/** The official Node client through the deaths of leaders. */
import type { Producer } from 'rocketmq-client-nodejs'
import { afterEach, expect, test } from 'vitest'
import { RawClient } from '../../harness/clients/raw-client.ts'
import { Group } from '../../harness/group.ts'
import type { Member } from '../../harness/member.ts'
import { sleep } from '../../harness/wait.ts'
import { checkQueue } from '../../src/cli/verify/checkers/queue.ts'
import { History } from '../../jepsen-like/history.ts'
import { DrainingConsumer, startProducer, until } from '../../jepsen-like/workloads/official-client.ts'
import { Code } from '../../src/rpc/generated/apache-enums.ts'

const TOPIC = 'orders'
const IN_FLIGHT_EACH = 64
const IN_FLIGHT_AT_KILL_MIN = 50
const INVISIBLE_MS = 15_000
const TAIL_BODY_BYTES = 10_000

let group: Group | undefined

afterEach(async () => {
  await group?.close()
  group = undefined
})

/** What a sender has done. */
interface Sending {
  readonly history: History
  readonly acknowledged: string[]
  readonly failed: string[]
  inFlight: number
  /** The next logical process of the history. */
  process: number
}

function newSending(): Sending {
  const history = new History(() => performance.now())
  return { history, acknowledged: [], failed: [], inFlight: 0, process: 0 }
}

/**
 * Sends `count` messages through one node with the official client, many at a time. The producer is shut down
 * by the caller, on a healthy group: the library's shutdown rejects, or worse, when its node is away.
 */
async function sendMany(endpoint: string, prefix: string, count: number, state: Sending): Promise<Producer> {
  const producer = await startProducer(endpoint, TOPIC)
  let next = 0
  const one = async (): Promise<void> => {
    const process = state.process++
    while (next < count) await sendOne(producer, `${prefix}-${next++}`, process, state)
  }
  await Promise.all(Array.from({ length: IN_FLIGHT_EACH }, one))
  return producer
}

/** Sends one message and keeps what became of it. */
async function sendOne(producer: Producer, body: string, process: number, state: Sending): Promise<void> {
  const ref = state.history.invoke(process, { f: 'send', key: body })
  state.inFlight++
  try {
    await producer.send({ topic: TOPIC, body: Buffer.from(body) })
    state.history.ok(process, ref)
    state.acknowledged.push(body)
  } catch (error) {
    state.history.info(process, ref, String(error))
    state.failed.push(`${body}: ${String(error)}`)
  } finally {
    state.inFlight--
  }
}

/** Kills the leader with at least 50 sends in flight. */
async function killLeader(of: Group, leader: Member, state: Sending): Promise<void> {
  await until('50 sends are in flight', 10_000, () => state.inFlight >= IN_FLIGHT_AT_KILL_MIN)
  state.history.nemesis(`kill -9 of member ${leader.id}, which leads`)
  await leader.signal('SIGKILL')
  expect(of.members.filter((member) => member.alive)).toHaveLength(2)
}

test('10,000 sends through two nodes and two kills of the leader: none fails, each is delivered once', async () => {
  group = await Group.start()
  const first = await group.healthy()
  await first.admin.createTopic(TOPIC)
  const state = newSending()
  const other = group.others(first)[0] as Member
  const consumer = await DrainingConsumer.start(other.endpoint, TOPIC, 'g', INVISIBLE_MS, state.history)
  for (let round = 0; round < 2; round++) {
    const leader = await group.healthy()
    const nodes = group.others(leader)
    const sending = nodes.map((node, n) => sendMany(node.endpoint, `r${round}n${n}`, 2_500, state))
    await until('sends are acknowledged', 20_000, () => state.acknowledged.length > 1_000 + round * 5_000)
    await killLeader(group, leader, state)
    await sleep(2_000)
    leader.start()
    const producers = await Promise.all(sending)
    await group.healthy()
    for (const producer of producers) await producer.shutdown()
  }
  expect(state.failed).toEqual([])
  expect(state.acknowledged).toHaveLength(10_000)
  await until('everything is delivered', 60_000, () => consumer.bodies().size === 10_000)
  await consumer.stop()
  const rules = { invisibleMs: INVISIBLE_MS, acknowledgedMin: 10_000, drained: true }
  expect(checkQueue(state.history.events, rules)).toMatchObject({
    verdict: true,
    lost: [],
    phantom: [],
    doubled: [],
    resurrected: [],
  })
  await group.sameDigest()
})

test('a leader that is stopped hands over first: no send through another node fails, nobody waits for an election', async () => {
  group = await Group.start()
  const leader = await group.healthy()
  await leader.admin.createTopic(TOPIC)
  const others = group.members.filter((member) => member !== leader)
  const state = newSending()
  const sending = sendMany(others[0]?.endpoint ?? '', 'stop', 3_000, state)
  await until('sends are acknowledged', 20_000, () => state.acknowledged.length > 500)
  const before = others.map((member) => member.log().length)
  await leader.signal('SIGTERM')
  leader.start()
  const producer = await sending
  await group.healthy()
  expect(state.failed).toEqual([])
  expect(state.acknowledged).toHaveLength(3_000)
  const logs = others.map((member, at) => member.log().slice(before[at])).join('')
  expect(logs).toContain('the leader hands over to this node')
  expect(logs).not.toContain('no leader was heard')
  await producer.shutdown()
})

test('clients of a preferred leader that is stopped notice nothing: no receive and no send fails, and it leads no more', async () => {
  group = await Group.start({ config: { raft: { priorities: { 1: 5 } } } })
  const { members } = group
  const wanted = group.member(1)
  await until('it leads', 20_000, async () => (await wanted.admin.describeMember())?.role === 'leader')
  await wanted.admin.createTopic(TOPIC)
  await wanted.admin.createTopic('empty')
  // As a client does that knows all members: the first one that answers serves it.
  const client = new RawClient(`ipv4:${members.map(({ endpoint }) => endpoint).join(',')}`)
  const got: string[] = []
  const sent: string[] = []
  const failed: string[] = []
  const over = new AbortController()
  const often = async (what: string, act: () => Promise<void>): Promise<void> => {
    while (!over.signal.aborted)
      await act().catch((error: unknown) => failed.push(`${what}: ${String(error)}`))
  }
  const receiving = Array.from({ length: 4 }, () =>
    often('receive', async () => {
      const { code, messages } = await client.receive(TOPIC, 'g', { waitMs: 10_000 })
      if (code !== Code.OK && code !== Code.MESSAGE_NOT_FOUND) failed.push(`receive: ${code}`)
      got.push(...messages.map(({ body }) => Buffer.from(body).toString()))
      if (messages.length > 0) await client.ack(TOPIC, 'g', messages)
    }),
  )
  const sending = often('send', async () => {
    const body = `m${sent.length}`
    const { status } = await client.send(TOPIC, [{ body }])
    if (status?.code === Code.OK) sent.push(body)
    else failed.push(`send: ${status?.code} ${status?.message}`)
    await sleep(20)
  })
  // One that waits in vain on the node that stops.
  const idle = client.receive('empty', 'g', { waitMs: 15_000 })
  await until('messages arrive', 20_000, () => got.length > 50)
  const before = performance.now()
  await wanted.signal('SIGTERM')
  const stopMs = performance.now() - before
  const { length } = got
  await until('messages arrive elsewhere', 20_000, () => got.length > length + 50)
  over.abort()
  await Promise.all([sending, ...receiving])
  expect(failed).toEqual([])
  expect((await idle).code).toBe(Code.MESSAGE_NOT_FOUND)
  expect(new Set(got)).toEqual(new Set(sent))
  expect(got).toHaveLength(sent.length)
  expect(stopMs).toBeLessThan(2_500)
  client.close()
  expect(wanted.log().match(/"part":"raft","role":"leader"/g)).toHaveLength(1)
})

test('all three killed at once and started again: everything acknowledged is there', async () => {
  group = await Group.start()
  const leader = await group.healthy()
  await leader.admin.createTopic(TOPIC)
  const state = newSending()
  const sending = sendMany(leader.endpoint, 'all', 3_000, state)
  await until('sends are acknowledged', 20_000, () => state.acknowledged.length > 1_000)
  await Promise.all(group.members.map((member) => member.signal('SIGKILL')))
  for (const member of group.members) member.start()
  const producer = await sending
  const next = await group.healthy()
  await sleep(3_000)
  const consumer = await DrainingConsumer.start(next.endpoint, TOPIC, 'g')
  await until('everything acknowledged is delivered', 60_000, () => {
    const bodies = consumer.bodies()
    return state.acknowledged.every((body) => bodies.has(body))
  })
  await group.sameDigest()
  await consumer.stop()
  await producer.shutdown()
})

test('the uncommitted tail of a frozen leader is gone, nobody ever saw it, and its senders are stored once', async () => {
  group = await Group.start()
  const old = await group.healthy()
  await old.admin.createTopic(TOPIC)
  const [one, two] = group.others(old) as [Member, Member]
  const state = newSending()
  const consumer = await DrainingConsumer.start(old.endpoint, TOPIC, 'g', INVISIBLE_MS, state.history)
  const producer = await startProducer(old.endpoint, TOPIC)
  await sendOne(producer, 'before', state.process++, state)
  await until('it is delivered', 10_000, () => consumer.bodies().has('before'))
  await group.healthy()
  const bytesBefore = (await old.admin.describeMember())?.logBytes ?? 0

  await one.signal('SIGSTOP')
  await two.signal('SIGSTOP')
  const tail = Array.from({ length: 20 }, (_, n) => `tail-${n}`.padEnd(TAIL_BODY_BYTES, '.'))
  const sends = tail.map((body) => sendOne(producer, body, state.process++, state))
  await until('the leader has all of them in its log and none committed', 5_000, async () => {
    const { role, lastIndex = 0, commitIndex = 0, logBytes = 0 } = (await old.admin.describeMember()) ?? {}
    const isWhole = logBytes - bytesBefore > tail.length * TAIL_BODY_BYTES
    return role === 'leader' && lastIndex > commitIndex && isWhole
  })
  await old.signal('SIGSTOP')
  expect(state.acknowledged).toEqual(['before'])

  // What the leader has sent stands in the sockets of the frozen followers: only new processes never read it.
  for (const follower of [one, two]) {
    await follower.signal('SIGKILL')
    follower.start()
  }
  await until('another one leads', 20_000, async () => {
    const states = await Promise.all([one.admin.describeMember(), two.admin.describeMember()])
    return states.some((found) => found?.role === 'leader')
  })
  const other = await startProducer(one.endpoint, TOPIC)
  await sendOne(other, 'after', state.process++, state)
  const reader = new RawClient(two.endpoint)
  const seen = new Set<string>()
  for (let code = 0; code !== Code.MESSAGE_NOT_FOUND; ) {
    const received = await reader.receive(TOPIC, 'reader', { waitMs: 300 })
    for (const message of received.messages) seen.add(message.body.toString().slice(0, 10))
    code = received.code
  }
  expect([...seen].sort()).toEqual(['after', 'before'])
  expect([...consumer.bodies()]).toEqual(['before'])

  await old.signal('SIGCONT')
  await Promise.all(sends)
  await group.healthy()
  expect(state.failed).toEqual([])
  expect(state.acknowledged).toHaveLength(tail.length + 2)
  await until('everything is delivered', 20_000, () => consumer.bodies().size === tail.length + 2)
  await sleep(1_000)
  await consumer.stop()
  expect(consumer.delivered).toHaveLength(tail.length + 2)
  const rules = { invisibleMs: INVISIBLE_MS, acknowledgedMin: tail.length + 2, drained: true }
  expect(checkQueue(state.history.events, rules)).toMatchObject({ verdict: true })
  await group.sameDigest()
  reader.close()
  await producer.shutdown()
  await other.shutdown()
})
