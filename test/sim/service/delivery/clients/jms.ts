/** The clients of a JMS queue. The consumer prefetches more than it processes, and leaves with the rest. */
import { assert } from '../../../../../src/base/assert.ts'
import type { Prng } from '../../../../../src/base/prng.ts'
import {
  ACCEPTED,
  type ClientSession,
  textMessage,
  verdictOf,
} from '../../../../support/clients/amqp-client.ts'
import { AmqpConnection, ConnectionLost } from '../../clients/amqp-connection.ts'
import type { Group } from '../../member/broker-group.ts'
import type { Topic } from '../scene.ts'
import type { Visit } from './protocols.ts'

const PREFETCH = 100
const WAIT_MS = 150

export async function sendJms(
  at: Group,
  prng: Prng,
  { name }: Topic,
  keys: readonly string[],
): Promise<undefined> {
  await connect(at, prng, 'close', async (session) => {
    const link = await session.sender(name)
    for (const key of keys) {
      const verdict = verdictOf(await link.send(textMessage(`<${key}>`, { messageId: key })))
      assert(verdict === 'accepted', 'a small JMS queue accepts sends', { name, verdict })
    }
  })
}

export function receiveJms({ at, prng, topic, messagesMax, handling }: Visit): Promise<string[]> {
  const count = handling === 'held' ? 0 : messagesMax
  return connect(
    at,
    prng,
    count === 0 ? prng.pick(['close', 'drop']) : 'close',
    async (session, connection) => {
      const link = await session.receiver(
        { address: topic.name, capabilities: ['queue'] },
        { name: topic.name },
      )
      link.flow(PREFETCH)
      await connection.poll(WAIT_MS, () => link.messages.length >= (count || PREFETCH))
      const processed = link.messages.slice(0, count)
      for (const { id } of processed) session.settle(id, id, ACCEPTED)
      return processed.map(({ text }) => text.slice(1, -1))
    },
  )
}

/** No fault is active meanwhile, so a lost connection fails the run. */
async function connect<T>(
  { cluster, world }: Group,
  prng: Prng,
  end: 'close' | 'drop',
  use: (session: ClientSession, connection: AmqpConnection) => Promise<T>,
): Promise<T> {
  const { amqp: network, place } = world.socketsOf(prng.pick(world.hosts))
  const connection = new AmqpConnection({ cluster, network, place, prng })
  const { client } = connection
  client.authenticate(undefined)
  await client.open({ containerId: cluster.accounts.newKey() })
  const result = await use(client.begin(), connection)
  if (end === 'close') await client.close().catch(ignoreEnd)
  client.drop()
  return result
}

/** The socket can end together with the server's answer to a close. */
function ignoreEnd(error: unknown): void {
  if (!(error instanceof ConnectionLost)) throw error
}
