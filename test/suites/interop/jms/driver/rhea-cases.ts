/** The cases for rhea, an AMQP 1.0 client for Node that knows nothing of JMS. */
import { deepStrictEqual } from 'node:assert/strict'
import { type EventEmitter, on, once } from 'node:events'
import rhea, { type Connection, type EventContext, type Message, type Receiver } from 'rhea'

const WAIT_MS_MAX = 60_000

/** `servers` has the leader's address first, and `address` is the case's own. */
type Case = (servers: readonly string[], address: string) => Promise<void>

export const RHEA_CASES: Readonly<Record<string, Case>> = {
  /** An address without a capability is a queue. The messages have the same id, and none is taken for a duplicate. */
  async queue(servers, address) {
    await using sender = new Peer(servers[1])
    await using receiver = new Peer(servers[2])
    const bodies = ['température', { a: [1, 'two'] }, 7, rhea.message.data_section(Buffer.alloc(200_000, 1))]
    const sent = bodies.map((body) => ({ body, message_id: 1, application_properties: { n: 1.5 } }))
    await sender.send(address, sent)
    const next = await receiver.receive({ source: address })
    for (const { body, application_properties } of sent) {
      const { message } = await next()
      deepStrictEqual([message?.body, message?.application_properties], [body, application_properties])
    }
  },

  async topic(servers, address) {
    await using first = new Peer(servers[0])
    await using second = new Peer(servers[2])
    const source = { address, capabilities: ['topic'] }
    const all = await first.receive({ source })
    const selective = await second.receive({ source: { ...source, filter: rhea.filter.selector('n > 1') } })
    await first.send(
      address,
      [1, 2].map((n) => ({ body: n, application_properties: { n } })),
    )
    const bodies = [await all(), await all(), await selective()].map(({ message }) => message?.body)
    deepStrictEqual(bodies, [1, 2, 2])
  },

  /** `released` counts no attempt, `modified` counts one, and `rejected` moves the message to the dead-letter queue. */
  async outcomes(servers, address) {
    await using peer = new Peer(servers[1])
    await peer.send(address, [{ body: 'poison' }])
    const next = await peer.receive({ source: address, autoaccept: false })
    const first = await next()
    first.delivery?.release()
    const second = await next()
    second.delivery?.modified({ delivery_failed: true })
    const third = await next()
    third.delivery?.reject()
    deepStrictEqual(
      [first, second, third].map(({ message }) => message?.delivery_count ?? 0),
      [0, 0, 1],
    )
    const dead = await peer.receive({ source: `%DLQ%JMS_QUEUE_${address}` })
    deepStrictEqual((await dead()).message?.body, 'poison')
  },

  /** As in rhea's own examples, the reply address is the dynamic source of a receiver. */
  async reply(servers, address) {
    await using client = new Peer(servers[1])
    await using server = new Peer(servers[2])
    const replies = await client.receive({ source: { address: '', dynamic: true } })
    await client.send(address, [{ body: 'ping', reply_to: replies.link.source.address }])
    const request = await (await server.receive({ source: address }))()
    await server.send(request.message?.reply_to ?? '', [{ body: 'pong' }])
    deepStrictEqual((await replies()).message?.body, 'pong')
  },
}

class Peer {
  readonly #connection: Connection
  readonly #failure = new AbortController()
  readonly #signal = this.#failure.signal
  readonly #timer = setTimeout(() => this.#failure.abort(new Error('the case timed out')), WAIT_MS_MAX)

  constructor(server = '') {
    const [host = '', port] = server.split(':')
    const container = rhea.create_container()
    // The container gets every error of its connection, sessions and links.
    container.on('error', (error) => this.#failure.abort(error))
    container.on('disconnected', () => this.#failure.abort(new Error('the connection was lost')))
    this.#connection = container.connect({ host, port: Number(port), reconnect: false })
  }

  /** Resolves when each message is accepted. */
  async send(address: string, messages: readonly Message[]): Promise<void> {
    const link = this.#connection.open_sender(address)
    await this.#event(link, 'sendable')
    for (const message of messages) {
      link.send(message)
      await this.#event(link, 'accepted')
    }
  }

  /** Attaches a receiver, and returns a function that waits for its next message. */
  async receive(options: rhea.ReceiverOptions): Promise<(() => Promise<EventContext>) & { link: Receiver }> {
    const link = this.#connection.open_receiver(options)
    const messages = on(link, 'message', { signal: this.#signal })
    await this.#event(link, 'receiver_open')
    const next = (): Promise<EventContext> =>
      messages.next().then(
        ({ value }) => value[0],
        () => Promise.reject(this.#signal.reason),
      )
    return Object.assign(next, { link })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#connection.close()
    await this.#event(this.#connection, 'connection_close').catch(() => undefined)
    clearTimeout(this.#timer)
  }

  #event(emitter: EventEmitter, name: string): Promise<unknown> {
    return once(emitter, name, { signal: this.#signal }).catch(() => Promise.reject(this.#signal.reason))
  }
}
