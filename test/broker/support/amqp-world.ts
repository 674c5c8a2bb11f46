/** A simulated broker, used through its `AmqpStore` as members with connections use it. */
import rhea, { type Message } from 'rhea'
import type { AmqpStore, Outgoing, ScanPage } from '../../../src/broker/amqp/amqp-store.ts'
import type {
  Cursor,
  Open,
  Receipt,
  Request,
  Result,
  Settlement,
  Source,
  Transfer,
} from '../../../src/broker/machine/amqp/operations.ts'
import { encodeCommand } from '../../../src/broker/machine/index.ts'
import { requestKey, SimBroker, type SimBrokerOptions } from '../../support/simulated/sim-broker.ts'
import { encode } from '../message/amqp-messages.ts'

export const SIGNAL = new AbortController().signal

export interface Consumer {
  readonly connection: number
  readonly link: number
  cursor: Cursor
}

export interface Taken {
  readonly receipts: readonly Receipt[]
  readonly bodies: readonly string[]
  readonly isExhausted: boolean
}

type Content = string | Partial<Message>

export function transferOf(content: Content, address = 'q'): Transfer {
  return { address, bytes: encode(typeof content === 'string' ? { body: content } : content) }
}

export function sendOf(connection: number, content: Content, address = 'q'): Request {
  return { type: 'send', connection, message: transferOf(content, address) }
}

export function attachOf(connection: number, changes: Partial<Source> = {}): Request {
  const source = { address: 'q', mode: 'queue', subscription: undefined, isShared: false } as const
  return { type: 'attach', connection, source: { ...source, selector: '', noLocal: false, ...changes } }
}

export function takeOf({ connection, link }: Consumer, countMax = 256): Request {
  return { type: 'take', connection, link, countMax }
}

export function settleOf(
  { connection }: Consumer,
  receipts: readonly Receipt[],
  outcome: Settlement['outcome'] = 'accept',
): Request {
  return { type: 'settle', connection, settlements: receipts.map((receipt) => ({ ...receipt, outcome })) }
}

export function resultAs<Type extends Result['type']>(
  result: Result | undefined,
  type: Type,
): Extract<Result, { type: Type }> {
  if (result?.type !== type) throw new Error(`expected ${type}, got ${JSON.stringify(result)}`)
  return result as Extract<Result, { type: Type }>
}

export function decode(message: Outgoing | undefined): Record<string, unknown> {
  return message === undefined ? {} : { ...rhea.message.decode(Buffer.from(message.bytes)) }
}

/** One member's view. `member` gives another one on the same broker. */
export class AmqpWorld {
  sim: SimBroker
  readonly name: string
  /** Of the next batch. */
  sequence = 0
  #clients = 0

  private constructor(sim: SimBroker, name: string) {
    this.sim = sim
    this.name = name
  }

  /** Topics are created at first use. */
  static async start(options: SimBrokerOptions = {}): Promise<AmqpWorld> {
    const world = new AmqpWorld(await SimBroker.start(options), 'g/1')
    await world.setAutoCreate(true)
    return world
  }

  /** A member's AMQP clients on a broker that exists. */
  static on(sim: SimBroker, name = 'g/1'): AmqpWorld {
    return new AmqpWorld(sim, name)
  }

  get store(): AmqpStore {
    return this.sim.broker.amqp
  }

  get index(): number {
    return this.sim.broker.machine.appliedIndex
  }

  member(name: string): AmqpWorld {
    return new AmqpWorld(this.sim, name)
  }

  async setAutoCreate(isOn: boolean): Promise<void> {
    await this.sim.finish(setAutoCreate(this.sim, isOn))
  }

  /** Does not move the clock. */
  async propose(operations: readonly Request[], sequence = this.sequence++): Promise<readonly Result[]> {
    const { results } = await this.store.submit(
      { member: this.name, incarnation: 7, sequence, operations },
      SIGNAL,
    )
    if (results === undefined) throw new Error('the lease has ended')
    return results
  }

  /** One batch, of which the leader may take only the first part. */
  async submit(...requests: Request[]): Promise<readonly Result[]> {
    if (this.sequence === 0) await this.sim.finish(this.propose([]))
    return this.sim.finish(this.propose(requests))
  }

  /** The type of each result, or its refusal and text. */
  async outcomes(...requests: Request[]): Promise<string[]> {
    const results = await this.submit(...requests)
    return results.map((one) => (one.type === 'refused' ? `${one.refusal}: ${one.text}` : one.type))
  }

  async open(changes: Partial<Open> = {}): Promise<number> {
    const open = {
      containerId: `${this.name}#${++this.#clients}`,
      isSole: false,
      user: '',
      peerAddress: 'h:1',
    }
    return resultAs((await this.submit({ type: 'open', ...open, ...changes }))[0], 'opened').connection
  }

  /** On a new connection, unless one is given. */
  async attach(source: Partial<Source> = {}, known?: number): Promise<Consumer> {
    const connection = known ?? (await this.open())
    const { link, cursor } = resultAs((await this.submit(attachOf(connection, source)))[0], 'attached')
    return { connection, link, cursor }
  }

  async send(connection: number, contents: readonly Content[], address = 'q'): Promise<void> {
    const results = await this.submit(...contents.map((content) => sendOf(connection, content, address)))
    for (const [at] of contents.entries()) resultAs(results[at], 'done')
  }

  async take(consumer: Consumer, countMax?: number): Promise<Taken> {
    return this.taken((await this.submit(takeOf(consumer, countMax)))[0])
  }

  async taken(result: Result | undefined): Promise<Taken> {
    const { receipts, isExhausted } = resultAs(result, 'taken')
    return { receipts, bodies: (await this.read(receipts)).map(bodyOf), isExhausted }
  }

  /** Takes until the link is exhausted. */
  async drain(consumer: Consumer): Promise<Taken> {
    const first = await this.take(consumer)
    if (first.isExhausted) return first
    const rest = await this.drain(consumer)
    return {
      ...rest,
      receipts: [...first.receipts, ...rest.receipts],
      bodies: [...first.bodies, ...rest.bodies],
    }
  }

  /** All pages. */
  async read(receipts: readonly Receipt[]): Promise<(Outgoing | undefined)[]> {
    if (receipts.length === 0) return []
    const page = await this.sim.finish(this.store.read({ index: this.index, receipts }, SIGNAL))
    return [...page, ...(await this.read(receipts.slice(page.length)))]
  }

  /** Also moves the consumer's cursor. */
  async scan(consumer: Consumer, countMax = 256): Promise<ScanPage & { readonly bodies: string[] }> {
    const page = await this.sim.finish(this.store.scan({ ...consumer, index: this.index, countMax }, SIGNAL))
    consumer.cursor = page.cursor
    return { ...page, bodies: page.messages.map(bodyOf) }
  }

  /** The links that the action wakes. */
  async woken(action: () => Promise<unknown>): Promise<readonly number[]> {
    const { index } = this
    await action()
    const changes = this.store.changes({ index, member: this.name }, SIGNAL)
    return (await this.sim.finish(changes, 100)).ready
  }
}

function bodyOf(message: Outgoing | undefined): string {
  const { body } = decode(message) as { body?: string | { content: Buffer } }
  return typeof body === 'object' ? body.content.toString() : (body ?? '(deleted)')
}

function setAutoCreate({ broker }: SimBroker, isOn: boolean): Promise<unknown> {
  const changes = [{ scope: 'group', name: '', key: 'topics.autoCreate', value: Number(isOn) }] as const
  return broker.log.propose(encodeCommand({ type: 'changeSettings', request: requestKey(), changes }))
}
