/** How a member serves and lists the gRPC consumers that keep no telemetry stream, as those of this project's clients. */
import { expect, test, vi } from 'vitest'
import { ClientAdmin, type ClientAdminOptions } from '../../../../src/admin/client-admin.ts'
import { distinctClients, subscriptionWarnings } from '../../../../src/admin/client-list.ts'
import { WORKER_LINGER_MS } from '../../../../src/core/worker-table.ts'
import { localClients } from '../../../../src/frontends/grpc/session/local-clients.ts'
import { OWN_CLIENT_HEADER } from '../../../../src/rpc/own-client-headers.ts'
import { grpcMember, methodOf } from '../../../support/simulated/grpc-member.ts'
import { settle } from '../../../support/simulated/manual-clock.ts'
import { callContext, v2, world } from '../support/facade-world.ts'
import { receiveBytes, receivedAt } from '../support/receive-world.ts'

const OWN = { [OWN_CLIENT_HEADER]: '1' }

function scene(expression = '*') {
  const subscription = {
    group: { name: 'billing' },
    subscriptions: [{ topic: { name: 'orders' }, expression: { type: 1, expression } }],
  }
  const { context, clock, operations } = world()
  const member = grpcMember({ context })
  const clients = localClients(member.proxy, 1, clock)
  const list = () => clients.list()
  const connections = [0, 1].map(() => {
    const listeners: (() => void)[] = []
    return { listeners, onClose: (listener: () => void) => void listeners.push(listener) }
  })
  const contextOf = (headers: Record<string, string>, at: number) => ({
    ...callContext(clock.mono() + 13_000, headers),
    connection: connections[at],
  })
  operations.onReceive = () => Promise.resolve([receivedAt(0)])
  return {
    clock,
    clients,
    operations,
    connections,
    list,
    receive: (headers: Record<string, string> = OWN, at = 0, changes = {}) =>
      methodOf(member, 'ReceiveMessage').handle(contextOf(headers, at), receiveBytes(changes)),
    ack: () =>
      methodOf(member, 'AckMessage').handle(
        contextOf(OWN, 0),
        v2('AckMessageRequest').encode({
          group: { name: 'billing' },
          topic: { name: 'orders' },
          entries: [{ messageId: 'm', receiptHandle: 'unknown' }],
        }),
      ),
    /** Returns the clients that are listed while the stream is open. */
    announce: async (headers: Record<string, string> = OWN, whileOpen?: () => Promise<unknown>) => {
      let during = list()
      const stream = {
        send: () => true,
        async *[Symbol.asyncIterator]() {
          yield v2('TelemetryCommand').encode({ settings: { clientType: 3, subscription } })
          await whileOpen?.()
          during = list()
        },
      }
      await methodOf(member, 'Telemetry').handle(contextOf(headers, 0), stream)
      await settle()
      return during
    },
  }
}

test.each([
  { headers: OWN, isSessionless: true },
  { headers: {}, isSessionless: false },
])(
  'a receive and settings with $headers are sessionless: $isSessionless',
  async ({ headers, isSessionless }) => {
    const { operations, receive, announce, list } = scene()
    const contact = vi.spyOn(operations, 'contact')
    await receive(headers)
    await announce(headers)
    expect(operations.receives).toMatchObject([{ isSessionless }])
    expect(contact).toHaveBeenCalledWith('billing', ['orders'], expect.any(String), isSessionless, [])
    expect(list()).toHaveLength(1)
  },
)

test("a consumer's settings bring its filter to the leader", async () => {
  const { operations, announce } = scene('paid')
  const contact = vi.spyOn(operations, 'contact')
  await announce()
  expect(contact.mock.lastCall?.[4]).toMatchObject([{ text: { language: 'tag', expression: 'paid' } }])
})

test('a consumer is listed once, for a short time after each receive or announcement', async () => {
  const { clock, receive, announce, list } = scene()
  await receive(OWN, 0, { invisibleDuration: { seconds: 10, nanos: 0 } })
  clock.advance(WORKER_LINGER_MS - 1)
  expect(await announce()).toHaveLength(1)
  clock.advance(WORKER_LINGER_MS - 1)
  expect(list()).toMatchObject([{ group: 'billing', subscriptions: [{ topic: 'orders' }] }])
  clock.advance(1)
  expect(list()).toEqual([])
})

test.each([OWN, {}])('a consumer with %o is listed while it may hold a message', async (headers) => {
  const { clock, receive, list } = scene()
  await receive(headers, 0, { invisibleDuration: { seconds: 600, nanos: 0 } })
  clock.advance(600_000 + WORKER_LINGER_MS - 1)
  expect(list()).toHaveLength(1)
  clock.advance(1)
  expect(list()).toEqual([])
})

test('a client whose stream is on another member is listed once, and gets its commands there', async () => {
  const [calls, stream] = [scene(), scene()]
  await calls.receive({})
  const sessions = await stream.announce({})
  expect(distinctClients([...calls.list(), ...sessions])).toMatchObject([{ memberId: 1, group: 'billing' }])
  expect(distinctClients([...calls.list(), ...sessions])[0].isSessionless).toBeUndefined()
  expect(calls.clients.ids()).toEqual([])
})

test('the metrics of all members count a client once, wherever its calls arrive', async () => {
  const { receive, clients } = scene()
  const admin = new ClientAdmin({
    sources: () => [clients],
    calls: { serve: () => undefined },
  } as unknown as ClientAdminOptions)
  await receive({})
  expect(admin.connectedHere()).toEqual([])
  await receive({ ...OWN, 'x-mq-client-id': 'own' })
  expect(admin.connectedHere()).toMatchObject([{ clientId: 'own' }])
})

test('a refused receive lists no consumer', async () => {
  const { receive, list } = scene()
  await receive(OWN, 0, { invisibleDuration: { seconds: 0, nanos: 1 } })
  expect(list()).toEqual([])
})

test('a consumer leaves the list when the connection of its latest call closes', async () => {
  const { receive, list, connections } = scene()
  for (const at of [0, 0, 1, 1]) await receive(OWN, at)
  expect(connections.map(({ listeners }) => listeners.length)).toEqual([1, 1])
  connections[0].listeners[0]()
  expect(list()).toHaveLength(1)
  connections[1].listeners[0]()
  expect(list()).toEqual([])
})

test('reports of several members merge, and consumers of different topics do not disagree', async () => {
  const [one, other] = [scene(), scene()]
  for (const { receive } of [one, other]) await receive()
  await other.receive({ ...OWN, 'x-mq-client-id': 'second' }, 1, {
    messageQueue: { topic: { name: 'returns' } },
  })
  const clients = distinctClients([...one.list(), ...other.list()])
  expect([clients.length, subscriptionWarnings(clients)]).toEqual([2, []])
})

test('a consumer that receives beside its stream leaves the list with the stream', async () => {
  const { receive, announce, list, operations } = scene()
  expect(await announce({}, () => receive({}))).toHaveLength(1)
  expect(operations.receives).toHaveLength(1)
  expect(list()).toEqual([])
})

test('an acknowledgement keeps the filter of the last receive', async () => {
  const { receive, ack, list } = scene()
  await receive(OWN, 0, { filterExpression: { type: 1, expression: 'red' } })
  await ack()
  expect(list()).toMatchObject([{ subscriptions: [{ topic: 'orders', expression: 'red' }] }])
})
