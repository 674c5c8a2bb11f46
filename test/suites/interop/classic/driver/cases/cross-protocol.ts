/** Classic clients together with the official Node gRPC client and `dledger-cli`. */
import type { Came } from '../../../driver/agent.ts'
import { must, until } from '../../../driver/case.ts'
import { eventually, mustEqual, mustReceive, numbered, WAIT_MS_MAX } from '../checks.ts'
import type { Case, Scenario } from '../scenario.ts'
import { LARGE_BODY, PROPERTIES } from './producing.ts'

const FIELDS = { tag: 'TagA', keys: ['k1', 'k2'], properties: PROPERTIES }

export const CROSS_PROTOCOL: readonly Case[] = [
  {
    name: 'to-grpc',
    about: 'A gRPC consumer receives classic messages whole, in every compression format of the library.',
    needs: ['native'],
    async run(s) {
      const topic = await s.topic()
      const codecs = s.client.features.includes('codecs')
        ? (['ZLIB', 'LZ4', 'ZSTD'] as const)
        : (['ZLIB'] as const)
      const sent = new Map<string, string>()
      for (const compression of codecs) {
        const producer = await s.producer(topic, compression === 'ZLIB' ? {} : { compression })
        for (const body of ['small', LARGE_BODY])
          sent.set((await producer.send({ body, ...FIELDS })).id, body)
      }
      const group = s.name('g')
      await s.cluster.groups.member(0).admin.call('CreateGroup', { name: group, start: 'earliest' })
      const { received } = await grpcConsumer(s, topic, group)
      await mustMatch(received, sent)
    },
  },
  {
    name: 'from-grpc',
    about: 'A classic consumer receives gRPC messages whole.',
    needs: ['native'],
    async run(s) {
      const topic = await s.topic()
      const name = s.name('p')
      await s.grpcAgent().ask('producer', { name, topics: [topic], ...s.cluster.users?.superUser })
      const sent = new Map<string, string>()
      for (const body of ['small', LARGE_BODY])
        sent.set((await s.grpcAgent().send(name, topic, body, FIELDS)).id, body)
      await mustMatch((await s.consumer(topic)).received, sent)
    },
  },
  {
    name: 'move-group',
    about:
      'A group moves from classic consumers to gRPC and back without losing its place, and `dledger-cli` lists its client.',
    needs: ['native'],
    async run(s) {
      const topic = await s.topic()
      const [producer, classic] = await Promise.all([s.producer(topic), s.consumer(topic)])
      const { group } = classic
      const caughtUp = (): Promise<void> =>
        eventually(async () => {
          const { lag, inFlight } = (await s.cluster.groups.member(0).admin.describeGroup(group)).summary
          mustEqual([lag, inFlight], [0, 0], 'lag and messages in flight')
        })
      await producer.sendAll(numbered('a', 8))
      await mustReceive(classic, numbered('a', 8))
      must(
        (await s.cluster.groups.cli(0, 'client', 'list', '--json')).includes(classic.name),
        'client list lacks the consumer',
      )
      await caughtUp()
      await classic.stop()
      await producer.sendAll(numbered('b', 8))
      const grpc = await grpcConsumer(s, topic, group)
      await mustReceive(grpc, numbered('b', 8), 'the gRPC consumer')
      await caughtUp()
      await s.grpcAgent().ask('stop', { name: grpc.name })
      await producer.sendAll(numbered('c', 8))
      await mustReceive(await s.consumer(topic, { group }), numbered('c', 8), 'the second classic consumer')
    },
  },
]

export async function grpcConsumer(
  s: Scenario,
  topic: string,
  group: string,
): Promise<{ name: string; received: Came[] }> {
  const name = s.name('c')
  const received: Came[] = []
  s.grpcAgent().on(name, (message) => received.push(message))
  await s.grpcAgent().ask('push', { name, group, topic, expression: '*', ...s.cluster.users?.superUser })
  return { name, received }
}

/** `sent` maps message ids to bodies. */
async function mustMatch(received: readonly Came[], sent: ReadonlyMap<string, string>): Promise<void> {
  await until(WAIT_MS_MAX, () => received.length >= sent.size)
  mustEqual(received.map(({ id }) => id).sort(), [...sent.keys()].sort(), 'ids')
  for (const { id, body, tag, keys, properties } of received) {
    mustEqual(body, sent.get(id), 'body')
    mustEqual(
      { tag, keys, properties: { region: properties['region'], quoted: properties['quoted'] } },
      FIELDS,
      'fields',
    )
  }
}
