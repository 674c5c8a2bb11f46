/** The official Node client through the deaths of leaders. Each test leaves the shared group healthy. */
import { Producer } from 'rocketmq-client-nodejs'
import { beforeAll, expect, onTestFinished, test } from 'vitest'
import { RawClient } from '../../../../harness/clients/raw-client.ts'
import { Group } from '../../../../harness/group.ts'
import type { Member } from '../../../../harness/member.ts'
import { sleep } from '../../../../harness/wait.ts'
import { parseReceiptHandle } from '../../../support/receipt-handles.ts'
import { checkQueue } from '../../../../src/ops/verify/checkers/queue.ts'
import { hadNoConnection } from '../../../../jepsen-like/clients/failover.ts'
import { History } from '../../../../jepsen-like/history.ts'
import { DrainingConsumer, until } from '../../../../jepsen-like/workloads/official-client.ts'
import { Code, MessageType } from '../../../../src/rpc/generated/apache-enums.ts'

const WAIT_MS_MAX = 90_000
const HOUR_MS = 3_600_000
const IN_FLIGHT_EACH = 64
/** The number of sends before a fault, and after it. */
const SENDS = 300
const INVISIBLE_MS = 15_000
const TAIL_BODY_BYTES = 10_000

let group: Group

beforeAll(async () => {
  group = await Group.start()
  return () => group.close()
})

/** The sends to one topic, and their outcomes. */
class Traffic {
  readonly history = new History(() => performance.now())
  readonly acknowledged: string[] = []
  readonly failed: string[] = []
  readonly #topic: string
  #sends = 0

  constructor(topic: string) {
    this.#topic = topic
  }

  async send(producer: Producer, body = `m${this.#sends}`): Promise<void> {
    const process = this.#sends++
    const ref = this.history.invoke(process, { f: 'send', key: body })
    try {
      await producer.send({ topic: this.#topic, body: Buffer.from(body) })
      this.history.ok(process, ref)
      this.acknowledged.push(body)
    } catch (error) {
      this.history.info(process, ref, String(error))
      this.failed.push(`${body}: ${String(error)}`)
      await sleep(100)
    }
  }

  /** Keeps `IN_FLIGHT_EACH` sends in flight through each node before, during and after the fault. */
  async around(nodes: readonly Member[], fault: () => Promise<void>): Promise<void> {
    const producers = await Promise.all(nodes.map((node) => startProducer(node, this.#topic)))
    const over = new AbortController()
    const lanes = producers.flatMap((producer) =>
      Array.from({ length: IN_FLIGHT_EACH }, async () => {
        while (!over.signal.aborted) await this.send(producer)
      }),
    )
    const sendMore = (): Promise<void> => {
      const enough = this.#sends + SENDS
      return until('more sends have ended', WAIT_MS_MAX, () => this.#sends >= enough)
    }
    try {
      await sendMore()
      await fault()
      await sendMore()
    } finally {
      over.abort()
      await Promise.all(lanes)
    }
  }
}

/** Shuts the producer down only after the test, because the library's shutdown rejects while its node is down. */
async function startProducer(node: Member, topic: string): Promise<Producer> {
  const logger = { info() {}, warn() {}, error() {}, debug() {}, close() {} }
  const options = { endpoints: node.endpoint, namespace: '', sslEnabled: false, topics: [topic], logger }
  const producer = new Producer({ ...options, requestTimeout: WAIT_MS_MAX })
  await producer.startup()
  onTestFinished(() => until('the producer shuts down', WAIT_MS_MAX, () => tryShutdown(producer)))
  return producer
}

/** After its node has restarted, a producer has no connection until the backoff of grpc-js ends. */
async function tryShutdown(producer: Producer): Promise<boolean> {
  try {
    await producer.shutdown()
    return true
  } catch (error) {
    if (hadNoConnection(error)) return false
    throw error
  }
}

test('sends through two nodes and two kills of the leader: none fails, each is delivered once', async () => {
  const topic = 'killed'
  await group.createTopic(topic)
  const traffic = new Traffic(topic)
  const other = group.others(await group.healthy())[0] as Member
  const consumer = await DrainingConsumer.start(other.endpoint, topic, 'g', INVISIBLE_MS, traffic.history)
  for (let round = 0; round < 2; round++) {
    const leader = await group.healthy()
    await traffic.around(group.others(leader), () => leader.signal('SIGKILL'))
    leader.start()
  }
  await group.healthy()
  expect(traffic.failed).toEqual([])
  await until(
    'everything is delivered',
    WAIT_MS_MAX,
    () => consumer.bodies().size === traffic.acknowledged.length,
  )
  await consumer.stop()
  const rules = { invisibleMs: INVISIBLE_MS, acknowledgedMin: 4 * SENDS, drained: true }
  expect(checkQueue(traffic.history.events, rules)).toMatchObject({
    verdict: true,
    lost: [],
    phantom: [],
    doubled: [],
    resurrected: [],
  })
  await group.sameDigest()
})

test('a leader that is stopped hands over first: no send through another node fails, nobody waits for an election', async () => {
  await group.createTopic('stopped')
  const leader = await group.healthy()
  const others = group.others(leader)
  const traffic = new Traffic('stopped')
  const before = others.map((member) => member.log().length)
  await traffic.around(others.slice(0, 1), () => leader.signal('SIGTERM'))
  leader.start()
  await group.healthy()
  expect(traffic.failed).toEqual([])
  const logs = others.map((member, at) => member.log().slice(before[at])).join('')
  expect(logs).toContain('the leader hands over to this node')
  expect(logs).not.toContain('no leader was heard')
})

test('the preferred member leads whenever it can, and no receive or send of its clients fails when it is stopped', async () => {
  const topic = 'orders'
  const ranked = await Group.start({ config: { raft: { priorities: { 3: 5, 2: 1 } } } })
  onTestFinished(() => ranked.close())
  const leads = (id: number): Promise<void> =>
    until(`member ${id} leads`, WAIT_MS_MAX, async () => (await ranked.leader()).id === id)
  const wanted = ranked.member(3)
  await leads(3)
  await wanted.admin.createTopic(topic)
  await wanted.admin.createTopic('empty')
  // As a client does that knows all members: the first one that answers serves it.
  const client = new RawClient(`ipv4:${ranked.endpoints.toReversed().join(',')}`)
  const got: string[] = []
  const sent: string[] = []
  const failed: string[] = []
  const [sends, receives] = [new AbortController(), new AbortController()]
  const often = async (what: string, over: AbortController, act: () => Promise<void>): Promise<void> => {
    while (!over.signal.aborted)
      await act().catch((error: unknown) => failed.push(`${what}: ${String(error)}`))
  }
  const receiving = Array.from({ length: 4 }, () =>
    often('receive', receives, async () => {
      const { code, messages } = await client.receive(topic, 'g', { invisibleS: 600 })
      if (code !== Code.OK && code !== Code.MESSAGE_NOT_FOUND) failed.push(`receive: ${code}`)
      got.push(...messages.map(({ body }) => Buffer.from(body).toString()))
      if (messages.length > 0) await client.ack(topic, 'g', messages)
    }),
  )
  const sending = often('send', sends, async () => {
    const body = `m${sent.length}`
    const { status } = await client.send(topic, [{ body }])
    if (status?.code === Code.OK) sent.push(body)
    else failed.push(`send: ${status?.code} ${status?.message}`)
    await sleep(20)
  })
  // One that waits in vain on the node that stops.
  const idle = client.receive('empty', 'g', { waitMs: 300_000 })
  await until('messages arrive', WAIT_MS_MAX, () => got.length > 50)
  await wanted.signal('SIGTERM')
  const { length } = got
  await until('messages arrive elsewhere', WAIT_MS_MAX, () => got.length > length + 50)
  sends.abort()
  await sending
  await until('all messages arrive', WAIT_MS_MAX, () => got.length >= sent.length)
  receives.abort()
  await Promise.all(receiving)
  expect(failed).toEqual([])
  expect((await idle).code).toBe(Code.MESSAGE_NOT_FOUND)
  expect(new Set(got)).toEqual(new Set(sent))
  expect(got).toHaveLength(sent.length)
  // A member that waited for its open polls would be cut off with exit code 1.
  expect(wanted.process?.exitCode).toBe(0)
  client.close()
  expect(wanted.log().match(/"part":"raft","role":"leader"/g)).toHaveLength(1)

  wanted.start()
  await leads(3)
  await wanted.signal('SIGKILL')
  await leads(2)
})

test('all three killed at once and started again: everything acknowledged is there', async () => {
  await group.createTopic('all')
  const traffic = new Traffic('all')
  await traffic.around([await group.healthy()], () => group.killAll())
  await group.startAll()
  expect(traffic.acknowledged.length).toBeGreaterThanOrEqual(SENDS)
  const reader = new RawClient(group.member(1).endpoint)
  const messages = await reader.drain('all', 'g', traffic.acknowledged.length)
  reader.close()
  const bodies = new Set(messages.map(({ body }) => body.toString()))
  expect(traffic.acknowledged.filter((body) => !bodies.has(body))).toEqual([])
  await group.sameDigest()
})

test('the uncommitted tail of a frozen leader is gone, nobody ever saw it, and its senders are stored once', async () => {
  const topic = 'frozen'
  const old = await group.healthy()
  await old.admin.createTopic(topic)
  const [one, two] = group.others(old) as [Member, Member]
  const traffic = new Traffic(topic)
  const consumer = await DrainingConsumer.start(old.endpoint, topic, 'g', INVISIBLE_MS, traffic.history)
  const producer = await startProducer(old, topic)
  await traffic.send(producer, 'before')
  await until('it is delivered', WAIT_MS_MAX, () => consumer.bodies().has('before'))
  await group.healthy()
  const bytesBefore = (await old.admin.describeMember())?.logBytes ?? 0

  await one.signal('SIGSTOP')
  await two.signal('SIGSTOP')
  const tail = Array.from({ length: 20 }, (_, n) => `tail-${n}`.padEnd(TAIL_BODY_BYTES, '.'))
  const sends = tail.map((body) => traffic.send(producer, body))
  await until('the leader has all of them in its log and none committed', WAIT_MS_MAX, async () => {
    const { role, lastIndex = 0, commitIndex = 0, logBytes = 0 } = (await old.admin.describeMember()) ?? {}
    const isWhole = logBytes - bytesBefore > tail.length * TAIL_BODY_BYTES
    return role === 'leader' && lastIndex > commitIndex && isWhole
  })
  await old.signal('SIGSTOP')
  expect(traffic.acknowledged).toEqual(['before'])

  // What the leader has sent stands in the sockets of the frozen followers: only new processes never read it.
  for (const follower of [one, two]) {
    await follower.signal('SIGKILL')
    follower.start()
  }
  await until('another one leads', WAIT_MS_MAX, async () => {
    const states = await Promise.all([one.admin.describeMember(), two.admin.describeMember()])
    return states.some((found) => found?.role === 'leader')
  })
  const other = await startProducer(one, topic)
  await traffic.send(other, 'after')
  const reader = new RawClient(two.endpoint)
  const seen = await reader.drain(topic, 'reader', 2)
  expect(seen.map(({ body }) => body.toString().slice(0, 10)).sort()).toEqual(['after', 'before'])
  expect([...consumer.bodies()]).toEqual(['before'])

  await old.signal('SIGCONT')
  await Promise.all(sends)
  await group.healthy()
  expect(traffic.failed).toEqual([])
  expect(traffic.acknowledged).toHaveLength(tail.length + 2)
  await until('everything is delivered', WAIT_MS_MAX, () => consumer.bodies().size === tail.length + 2)
  await consumer.stop()
  expect(consumer.delivered).toHaveLength(tail.length + 2)
  const rules = { invisibleMs: INVISIBLE_MS, acknowledgedMin: tail.length + 2, drained: true }
  expect(checkQueue(traffic.history.events, rules)).toMatchObject({ verdict: true })
  await group.sameDigest()
  reader.close()
})

test('delayed and invisible messages come once and never early though the leader is killed when they are due; recalled ones never', async () => {
  const topic = 'later'
  const leader = await group.healthy()
  const [one, two] = group.others(leader) as [Member, Member]
  await leader.admin.createTopic(topic, 0, MessageType.DELAY)
  await leader.admin.createTopic('held', 1)
  const producer = await startProducer(one, topic)
  const consumer = await DrainingConsumer.start(two.endpoint, topic, 'drain')
  const holder = new RawClient(one.endpoint)
  onTestFinished(() => holder.close())
  const hold = async () => {
    const { messages } = await holder.receive('held', 'slow', { invisibleS: 10, waitMs: WAIT_MS_MAX })
    return messages.map(({ systemProperties: system }) => ({
      attempt: system?.deliveryAttempt,
      deadline: parseReceiptHandle(system?.receiptHandle ?? '')?.deadline ?? Number.NaN,
    }))
  }
  const sendLater = async (body: string, dueMs: number): Promise<string> => {
    const message = { topic, body: Buffer.from(body), deliveryTimestamp: new Date(dueMs) }
    return (await producer.send(message)).recallHandle ?? ''
  }

  await holder.send(
    'held',
    Array.from({ length: 20 }, (_, n) => ({ body: `${n}` })),
  )
  const held = await hold()
  const deathMs = Date.now() + 9_000
  for (const dueMs of [deathMs, deathMs + HOUR_MS]) {
    const handle = await sendLater('recalled', dueMs)
    const { messageId } = await producer.recallMessage(topic, handle)
    expect(messageId).not.toBe('')
    expect(await producer.recallMessage(topic, handle)).toEqual({ messageId })
  }
  await expect(sendLater('too far', deathMs + 41 * 24 * HOUR_MS)).rejects.toThrow('40012')
  // Each body is the due time of its message.
  const due = [...Array.from({ length: 40 }, (_, n) => 200 - 10 * n), -3_000, -4_000, -20_000].map(
    (ms) => deathMs + ms,
  )
  const handles = await Promise.all(due.map((dueMs) => sendLater(String(dueMs), dueMs)))

  await sleep(deathMs - Date.now())
  await leader.signal('SIGKILL')
  const again = await hold()
  expect(again.map(({ attempt }) => attempt)).toEqual(Array(20).fill(2))
  for (const { deadline } of again)
    expect(deadline - 10_000).toBeGreaterThanOrEqual(held[0]?.deadline ?? Number.NaN)
  await until('all came', WAIT_MS_MAX, () => consumer.bodies().size >= due.length)
  leader.start()
  await consumer.stop()
  expect(consumer.delivered.map(({ body }) => body).toSorted()).toEqual(due.map(String).toSorted())
  for (const { body, at } of consumer.delivered) expect(at - Number(body)).toBeGreaterThanOrEqual(-2)
  await expect(producer.recallMessage(topic, handles[0] ?? '')).rejects.toThrow('due')
  await group.healthy()
})
