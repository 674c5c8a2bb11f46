/** A rhea connection for the integration tests, which closes with its test. */
import { once } from 'node:events'
import rhea, {
  type AmqpError,
  type ConnectionOptions,
  type EventContext,
  type Message,
  type Source,
} from 'rhea'
import { onTestFinished } from 'vitest'

export type AmqpClient = Awaited<ReturnType<typeof connectAmqp>>

/** Rejects if the connection is refused. `ended` resolves with the server's error, if it gives one. */
export async function connectAmqp(endpoint: string, options: object = {}) {
  const [host, port] = endpoint.split(':')
  const container = rhea.create_container()
  const connection = container.connect({
    host,
    port: Number(port),
    reconnect: false,
    ...options,
  } as ConnectionOptions)
  onTestFinished(() => connection.close())
  const ended = new Promise<unknown>((resolve) => {
    for (const event of ['connection_error', 'connection_close', 'disconnected'])
      connection.on(event, ({ error }: EventContext) => resolve(connection.error ?? error))
  })
  const unlessEnded = <Value>(wait: Promise<Value>): Promise<Value> =>
    Promise.race([wait, ended.then((error) => Promise.reject(errorOf(error)))])
  await unlessEnded(once(connection, 'connection_open'))
  return {
    ended,
    close: (): void => connection.close(),
    /** Resolves when the server has accepted the message. */
    async send(address: string, message: Message): Promise<void> {
      const sender = connection.open_sender(address)
      await unlessEnded(
        new Promise((resolve, reject) => {
          sender.once('sendable', () => sender.send(message)).on('accepted', resolve)
          sender.on('rejected', ({ delivery }: EventContext) =>
            reject(errorOf(delivery?.remote_state?.['error'])),
          )
          sender.on('sender_error', () => reject(errorOf(sender.error)))
        }),
      )
      sender.close()
    },
    /** The result collects the bodies. */
    async receive(source: Source, onBody?: (body: unknown, message?: Message) => void): Promise<unknown[]> {
      const bodies: unknown[] = []
      const receiver = connection.open_receiver({ source })
      receiver.on('message', ({ message }: EventContext) => {
        bodies.push(message?.body)
        onBody?.(message?.body, message)
      })
      await unlessEnded(
        new Promise((resolve, reject) => {
          receiver.on('receiver_open', () => receiver.source?.address !== undefined && resolve(undefined))
          receiver.on('receiver_error', () => reject(errorOf(receiver.error)))
        }),
      )
      return bodies
    },
  }
}

/** The test runner cannot print rhea's own error objects. */
function errorOf(error: unknown): Error {
  const { condition, description } = (error ?? {}) as AmqpError
  return new Error(condition === undefined ? 'disconnected' : `${condition}: ${description}`)
}
