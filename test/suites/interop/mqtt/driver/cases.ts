/** The cases. Each publishes through one member and subscribes through another. */
import { deepStrictEqual, notStrictEqual, ok } from 'node:assert/strict'
import { sleep } from '../../../../../harness/wait.ts'
import { type Device, type Properties, type Qos, until } from './device.ts'
import type { Case, Scenario } from './scenario.ts'

const LEVELS: readonly Qos[] = [0, 1, 2]
/** Acknowledged publishes before the kill, and again after it. */
const FAILOVER_MESSAGES = 20
const FAILOVER_MS_MAX = 90_000
const RETRY_MS = 100

export const CASES: readonly Case[] = [
  {
    name: 'qos',
    about: 'A message arrives at the lower of the QoS of its publish and of the subscription.',
    async run(s) {
      const filter = `${s.root}/+/state`
      const subscribers = await Promise.all(
        LEVELS.map((qos) => s.connect(2, { subscription: { filter, qos } })),
      )
      const publisher = await s.connect(1)
      await publisher.publish(`${s.root}/0/other`, ['unmatched'])
      for (const qos of LEVELS)
        await publisher.publish(`${s.root}/${qos}/state`, [`température ${qos}`], { qos })
      for (const [granted, subscriber] of subscribers.entries()) {
        deepStrictEqual(
          (await subscriber.receive(3)).map(({ topic, payload, qos }) => `${topic} ${payload} ${qos}`).sort(),
          LEVELS.map((qos) => `${s.root}/${qos}/state température ${qos} ${Math.min(qos, granted)}`),
        )
      }
    },
  },
  {
    name: 'order',
    about: 'Pipelined messages of QoS 1 and of QoS 2 arrive once and in order, a large one included.',
    async run(s) {
      const payloads = numbered(100).with(50, 'x'.repeat(100_000))
      for (const qos of [1, 2] as const) {
        const topic = `${s.root}/${qos}`
        const subscriber = await s.connect(1, { persistent: true, subscription: { filter: topic, qos } })
        await (await s.connect(0)).publish(topic, payloads, { qos })
        await subscriber.receive(payloads.length)
        deepStrictEqual(subscriber.payloads, payloads)
      }
    },
  },
  {
    name: 'resume',
    about: 'A persistent session gets its backlog on another member, without subscribing again.',
    async run(s) {
      const session = { clientId: `${s.root}-session`, persistent: true }
      const first = await s.connect(0, { ...session, subscription: { filter: `${s.root}/#`, qos: 2 } })
      notStrictEqual(first.sessionPresent, true)
      await first.end()
      const publisher = await s.connect(1)
      await publisher.publish(`${s.root}/a`, ['one', 'two'])
      await publisher.publish(`${s.root}/b`, ['three'], { qos: 2 })
      const second = await s.connect(2, session)
      notStrictEqual(second.sessionPresent, false)
      await second.receive(3)
      deepStrictEqual(second.payloads, ['one', 'two', 'three'])
    },
  },
  {
    name: 'retained',
    about: 'A new subscriber gets the last retained message of each name, and none that was deleted.',
    async run(s) {
      const publisher = await s.connect(1)
      await publisher.publish(`${s.root}/kept`, ['old', 'new'], { retain: true })
      await publisher.publish(`${s.root}/deleted`, ['gone'], { retain: true })
      await publisher.publish(`${s.root}/deleted`, [''], { retain: true })
      const subscriber = await s.connect(2, { subscription: { filter: `${s.root}/#`, qos: 1 } })
      await subscriber.receive(1)
      await publisher.publish(`${s.root}/kept`, ['live'], { retain: true })
      const seen = (await subscriber.receive(2)).map(({ payload, retain }) => `${payload} ${retain}`)
      deepStrictEqual(seen, ['new true', 'live false'])
    },
  },
  {
    name: 'will',
    about: 'A will is published when the socket closes.',
    async run(s) {
      const watcher = await s.connect(2, { subscription: { filter: s.root, qos: 1 } })
      await (await s.connect(1, { will: { topic: s.root, payload: 'offline' } })).end('drop')
      await watcher.receive(1)
      deepStrictEqual(watcher.payloads, ['offline'])
    },
  },
  {
    name: 'no-will',
    about: 'A DISCONNECT discards the will.',
    needs: 'normal-disconnect',
    async run(s) {
      const watcher = await s.connect(2, { subscription: { filter: s.root, qos: 1 } })
      const clientId = `${s.root}-device`
      await (await s.connect(1, { clientId, will: { topic: s.root, payload: 'offline' } })).end()
      // A will would precede the messages of the client's next connection.
      await (await s.connect(1, { clientId })).publish(s.root, ['online'])
      await watcher.receive(1)
      deepStrictEqual(watcher.payloads, ['online'])
    },
  },
  {
    name: 'properties',
    about: 'The properties of a publish and the subscription identifier reach the subscriber.',
    versions: [5],
    async run(s) {
      const properties: Properties = {
        contentType: 'text/plain',
        responseTopic: `${s.root}/reply`,
        correlationData: 'request-7',
        expirySeconds: 3_600,
        user: [
          ['unit', 'celsius'],
          ['unit', 'kelvin'],
          ['floor', '3'],
        ],
      }
      const subscriber = await s.connect(0, { subscription: { filter: s.root, qos: 1, identifier: 300 } })
      await (await s.connect(2)).publish(s.root, ['21.5'], { properties })
      const [message] = await subscriber.receive(1)
      const expirySeconds = message?.properties?.expirySeconds ?? 0
      ok(expirySeconds > 3_000 && expirySeconds <= 3_600, `the message expires in ${expirySeconds} s`)
      deepStrictEqual([message?.properties, message?.identifier], [{ ...properties, expirySeconds }, 300])
    },
  },
  {
    name: 'share',
    about: 'Two members of a share each get some of the messages, and none goes to both.',
    async run(s) {
      const subscription = { filter: `$share/workers/${s.root}/#`, qos: 1 } as const
      const workers = [await s.connect(0, { subscription }), await s.connect(2, { subscription })]
      const payloads = numbered(100)
      await (await s.connect(1)).publish(`${s.root}/job`, payloads)
      const all = (): string[] => workers.flatMap((worker) => worker.payloads)
      await until(
        () => all().length >= payloads.length,
        () => `${all().length} of ${payloads.length} messages arrived`,
      )
      deepStrictEqual(all().sort(), payloads.toSorted())
      ok(
        workers.every(({ received }) => received.length > 0),
        'one member got all messages',
      )
    },
  },
  ...([1, 2] as const).map(
    (qos): Case => ({
      name: `failover-qos${qos}`,
      about: `The clients of a killed leader move on during traffic. Acknowledged messages arrive in order, ${qos === 1 ? 'at least' : 'exactly'} once.`,
      needs: 'failover',
      kills: true,
      run: (s) => failover(s, qos),
    }),
  ),
  {
    name: 'killed-will',
    about: "The will of a killed leader's client is published, and a follower's client stays connected.",
    kills: true,
    async run(s) {
      const will = (payload: string) => ({ topic: s.root, payload })
      const watcher = await s.connect(1, { will: will('follower'), subscription: { filter: s.root, qos: 1 } })
      await s.connect(0, { will: will('leader') })
      await s.kill()
      await watcher.receive(1)
      await watcher.publish(s.root, ['last'])
      await watcher.receive(2)
      deepStrictEqual(watcher.payloads, ['leader', 'last'])
    },
  },
]

async function failover(s: Scenario, qos: 1 | 2): Promise<void> {
  const options = { persistent: true, reconnects: true }
  const subscriber = await s.connect(0, { ...options, subscription: { filter: s.root, qos } })
  const acknowledged = await publishThroughKill(s, await s.connect(0, options), qos)
  const missing = (): string[] => acknowledged.filter((payload) => !subscriber.payloads.includes(payload))
  await until(
    () => missing().length === 0,
    () => `the acknowledged messages ${missing().join()} did not arrive`,
  )
  const firsts = [...new Set(subscriber.payloads)]
  deepStrictEqual(
    qos === 2 ? subscriber.payloads : firsts,
    firsts.toSorted((one, other) => Number(one) - Number(other)),
  )
}

/** Returns the acknowledged payloads. A library may fail a publish while it has no connection. */
async function publishThroughKill(s: Scenario, publisher: Device, qos: Qos): Promise<string[]> {
  const acknowledged: string[] = []
  let next = 0
  const publishUntil = async (isDone: () => boolean): Promise<void> => {
    const end = performance.now() + FAILOVER_MS_MAX
    while (!isDone()) {
      const payload = String(next++)
      try {
        await publisher.publish(s.root, [payload], { qos })
        acknowledged.push(payload)
      } catch (error) {
        if (performance.now() > end) throw error
        await sleep(RETRY_MS)
      }
    }
  }
  await publishUntil(() => acknowledged.length >= FAILOVER_MESSAGES)
  let wanted = Number.POSITIVE_INFINITY
  const killed = s.kill().then(() => (wanted = acknowledged.length + FAILOVER_MESSAGES))
  await Promise.all([killed, publishUntil(() => acknowledged.length >= wanted)])
  return acknowledged
}

function numbered(count: number): string[] {
  return Array.from({ length: count }, (_, n) => String(n))
}
