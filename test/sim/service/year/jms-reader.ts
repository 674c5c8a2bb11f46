/** The consumer of a JMS queue. It prefetches more than it processes, and leaves with the rest. */
import type { Prng } from '../../../../src/base/prng.ts'
import { ACCEPTED, type ClientSession } from '../../../support/clients/amqp-client.ts'
import { AmqpConnection, ConnectionLost } from '../clients/amqp-connection.ts'
import type { Group } from './group.ts'
import type { Account } from './oracle.ts'
import type { Reader } from './reader.ts'

const PREFETCH = 100
const WAIT_MS = 150

export class JmsReader implements Reader {
  readonly account: Account
  readonly #group: Group
  readonly #prng: Prng

  constructor(group: Group, account: Account, prng: Prng) {
    this.#group = group
    this.account = account
    this.#prng = prng
  }

  consume(count: number, waitMs: number): Promise<number> {
    return this.#visit(count, waitMs, 'close')
  }

  async hold(): Promise<void> {
    await this.#visit(0, 0, this.#prng.pick(['close', 'drop']))
  }

  async letGo(): Promise<void> {}

  #visit(count: number, waitMs: number, end: 'close' | 'drop'): Promise<number> {
    const { account } = this
    const address = account.topic.name
    return visitAmqp(this.#group, this.#prng, end, async (session, connection) => {
      const link = await session.receiver({ address, capabilities: ['queue'] }, { name: address })
      link.flow(PREFETCH)
      await connection.poll(WAIT_MS + waitMs, () => link.messages.length >= (count || PREFETCH))
      const processed = link.messages.slice(0, count)
      for (const { id, text } of processed) {
        session.settle(id, id, ACCEPTED)
        account.acknowledged(text.slice(1, -1))
      }
      return processed.length
    })
  }
}

/** No fault is active meanwhile, so a lost connection fails the run. */
export async function visitAmqp<T>(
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
