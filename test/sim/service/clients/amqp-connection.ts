/** An AMQP client's connection over a simulated socket. It fails the run if a request stalls without a fault. */
import { HEARTBEAT } from '../../../../src/frontends/amqp/codec/encode.ts'
import type { Filter, Open, Outcome } from '../../../../src/frontends/amqp/codec/performatives.ts'
import { DESCRIPTOR } from '../../../../src/base/amqp/descriptors.ts'
import { assert } from '../../../../src/base/assert.ts'
import type { Prng } from '../../../../src/base/prng.ts'
import type { Credentials } from '../../../../src/rpc/client-security.ts'
import { AmqpClient, type ClientSession } from '../../../support/clients/amqp-client.ts'
import type { Cluster } from '../member/cluster.ts'
import type { HolderNetwork } from '../member/holder-network.ts'

/** Longer than a lease, so that a member which has lost its connections has reported it. */
const ANSWER_MS_MAX = 20_000
const RECONNECT_MS_MAX = 1_000

export const RELEASED: Outcome = { type: 'released' }
export const FAILED: Outcome = { type: 'modified', deliveryFailed: true }
export const SOLE = { desiredCapabilities: ['sole-connection-for-container'] }
export const DURABLE = { durable: 2, expiryPolicy: 'never' }

export interface AmqpContext {
  readonly cluster: Cluster
  readonly network: HolderNetwork
  readonly prng: Prng
  readonly credentials?: Credentials
  /** The position of the member to connect to. Default: any. */
  readonly place?: number
}

/** The connection has ended, or the client has given it up. */
export class ConnectionLost extends Error {}

/** Connects to a random member and runs `use` until it returns or the connection is lost. Then it leaves, and pauses. */
export async function withConnection(
  context: AmqpContext,
  open: Partial<Open>,
  use: (session: ClientSession, connection: AmqpConnection) => Promise<void>,
): Promise<void> {
  const { cluster, prng } = context
  const connection = new AmqpConnection(context)
  const { client } = connection
  try {
    client.authenticate(context.credentials)
    await client.open(open)
    await use(client.begin(), connection)
    if (prng.chance(0.5)) await client.close()
  } catch (error) {
    if (!(error instanceof ConnectionLost)) throw error
  }
  client.drop()
  await cluster.sleep(prng.below(RECONNECT_MS_MAX, 1))
}

export class AmqpConnection {
  readonly client: AmqpClient
  readonly #cluster: Cluster
  /** False once the member's process has ended, which a socket does not report after a power cut. */
  readonly #isServed: () => boolean
  #changed: () => void = () => undefined

  constructor({ cluster, network, prng, place = prng.below(cluster.members.length) }: AmqpContext) {
    const service = cluster.members[place]?.service
    this.#cluster = cluster
    this.#isServed = () => cluster.members[place]?.service === service
    this.client = new AmqpClient(
      {
        accept: (stream) => {
          const received = (bytes: Uint8Array): void => {
            stream.write(bytes)
            this.#changed()
          }
          const wire = network.dial(place, received, () => {
            stream.end()
            this.#changed()
          })
          return {
            received: (bytes) => wire.write(Buffer.from(bytes)),
            closed: () => wire.destroy(),
            drained: () => undefined,
          }
        },
      },
      { until: (what, holds) => this.#answered(what, holds) },
    )
  }

  /** Waits for what may never happen, such as a message. Returns whether it did. */
  async poll(limitMs: number, holds: () => boolean): Promise<boolean> {
    const { client } = this
    const isOver = (): boolean => client.isEnded || holds()
    if (!isOver())
      await new Promise<void>((resolve) => {
        this.#changed = () => isOver() && resolve()
        void this.#cluster.sleep(limitMs).then(resolve)
      })
    if (client.isEnded || !this.#isServed()) throw new ConnectionLost()
    if (holds()) return true
    client.sendBytes(HEARTBEAT)
    return false
  }

  async #answered(what: string, holds: () => boolean): Promise<void> {
    const startMs = this.#cluster.nowMs
    if (await this.poll(ANSWER_MS_MAX, holds)) return
    assert(!this.#cluster.isFaultFreeSince(startMs), 'an AMQP request is answered', { what, startMs })
    throw new ConnectionLost()
  }
}

/** Selects the messages whose property `half` has this value, or all. */
export function selecting(half: string | undefined): readonly Filter[] {
  if (half === undefined) return []
  const value = { type: 'string', value: `half = '${half}'` } as const
  return [{ name: 'jms-selector', descriptor: DESCRIPTOR.selectorFilter, value }]
}
