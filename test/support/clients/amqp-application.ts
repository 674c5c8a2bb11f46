/** rhea clients of real members, for the tests of administration. */
import { once } from 'node:events'
import rhea, { type Connection, type Receiver, type Source } from 'rhea'
import type { Member } from '../../../harness/member.ts'
import { eventually } from '../../../harness/wait.ts'

/** Never reconnects. Waits until a new group accepts AMQP. */
export function connectApplication(
  member: Member,
  clientId: string,
  options: object = {},
): Promise<Connection> {
  const { hostname: host, port } = new URL(`amqp://${member.amqpEndpoint}`)
  const connect = (): Promise<Connection> =>
    new Promise((resolve, reject) => {
      const container = rhea.create_container({ id: clientId }).on('error', reject)
      const connection = container.connect({ host, port: Number(port), reconnect: false, ...options })
      connection.on('disconnected', () => reject(new Error('disconnected')))
      // A refused connection is opened too, so only a session proves that it was accepted.
      connection
        .once('session_open', () => resolve(connection))
        .create_session()
        .begin()
    })
  return eventually(connect, 45_000)
}

/** It takes only `credit` messages, and acknowledges none. */
export async function openConsumer(
  connection: Connection,
  name: string,
  source: Source,
  credit = 0,
): Promise<Receiver> {
  const receiver = connection.open_receiver({ name, source, credit_window: 0, autoaccept: false })
  await once(receiver, 'receiver_open')
  if (credit > 0) receiver.add_credit(credit)
  return receiver
}

export function durableTopic(address: string): Source {
  return { address, capabilities: ['topic'], durable: 2, expiry_policy: 'never' }
}

export async function sendTexts(connection: Connection, address: string, ...texts: string[]): Promise<void> {
  const sender = connection.open_sender(address)
  await once(sender, 'sendable')
  for (const body of texts) {
    sender.send({ body })
    await once(sender, 'accepted')
  }
}
