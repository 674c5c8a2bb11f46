/** The two client libraries, each used as its manual shows. */
import { createRequire } from 'node:module'
import type * as dledger from '../../src/client/index.ts'

export const TOPIC = 'events'
export const GROUP = 'workers'

export interface Library {
  /** Resolves when a majority has synced the message. */
  send(body: Uint8Array): Promise<unknown>
  /** Calls `handle` for each message and then acknowledges it, until the signal aborts. */
  consume(handle: () => Promise<void>, signal: AbortSignal): Promise<void>
  close(): Promise<void>
}

/** The messages that a consumer holds at most. */
const HELD_MAX = 256

/** Each imports its library, so that a process has only one of them in memory. */
export const LIBRARIES: Readonly<Record<string, (address: string, topic: string) => Promise<Library>>> = {
  async dledger(address, topic) {
    // Applications get the bundle, whose classes are faster than those that Node strips of their types.
    const { connect } = createRequire(import.meta.url)('dledger') as typeof dledger
    const client = await connect({ endpoints: address })
    return {
      send: (body) => client.send(topic, { body }),
      consume: (handle, signal) =>
        client.consumer({ topic, group: GROUP }).run(handle, { concurrency: HELD_MAX, signal }),
      close: () => client.close(),
    }
  },

  async nats(address, topic) {
    const { connect } = await import('@nats-io/transport-node')
    const { jetstream } = await import('@nats-io/jetstream')
    const connection = await connect({ servers: address })
    const stream = jetstream(connection)
    return {
      send: (body) => stream.publish(topic, body),
      async consume(handle, signal) {
        const messages = await (await stream.consumers.get(topic, GROUP)).consume({ max_messages: HELD_MAX })
        signal.addEventListener('abort', () => messages.stop())
        for await (const message of messages) {
          await handle()
          message.ack()
        }
      },
      close: () => connection.close(),
    }
  },
}
