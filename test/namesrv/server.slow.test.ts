/** A name server on a port of its own. */
import { once } from 'node:events'
import { type AddressInfo, connect, createServer } from 'node:net'
import { pipeline } from 'node:stream'
import { expect, onTestFinished, test } from 'vitest'
import { NameServerClients } from '../../src/namesrv/client.ts'
import { startNameServer } from '../../src/namesrv/server.ts'
import { registration } from './made-up.ts'
import { silentLogger } from './silent-logger.ts'
import { steppedClock, until } from '../support/simulated/stepped-clock.ts'

test('a broker registers and a tool asks the name server that is alive', async () => {
  const dependencies = { clock: steppedClock, logger: silentLogger }
  await using server = await startNameServer({ listen: '127.0.0.1:0' }, dependencies)
  const address = `127.0.0.1:${server.port}`
  const clients = new NameServerClients()
  try {
    await clients.register(address, registration(1), new AbortController().signal)
    const places = ['127.0.0.1:1', address]
    const route = await clients.queryAny(places, 'DescribeTopicRoute', { topic: 'hello' }, 60_000)
    expect(route).toMatchObject({
      topic: { name: 'hello', queueCount: 8 },
      groups: [{ leaderId: 1, term: 2 }],
    })
    const unknown = await clients.queryAny(places, 'DescribeTopicRoute', { topic: 'other' }, 60_000)
    expect(unknown).toMatchObject({ topic: null, groups: [] })
  } finally {
    clients.close()
  }
})

test('a broker hears when a name server that it told has ended, and not when it hangs up itself', async () => {
  const dependencies = { clock: steppedClock, logger: silentLogger }
  const server = await startNameServer({ listen: '127.0.0.1:0' }, dependencies)
  const told = async (forgotten: () => void): Promise<NameServerClients> => {
    const clients = new NameServerClients(forgotten)
    for (const term of [1, 2]) {
      const request = registration(1, { term })
      await clients.register(`127.0.0.1:${server.port}`, request, new AbortController().signal)
    }
    return clients
  }
  const heard: string[] = []
  const leaving = await told(() => heard.push('the one that hung up'))
  const staying = await told(() => heard.push('the one that stayed'))
  leaving.close()
  await server.close(0)
  await until(() => heard.length > 0)
  expect(heard).toEqual(['the one that stayed'])
  staying.close()
})

test.each(['query', 'registration'])(
  'a %s that gets no answer is repeated on a new connection',
  async (kind) => {
    const dependencies = { clock: steppedClock, logger: silentLogger }
    await using server = await startNameServer({ listen: '127.0.0.1:0' }, dependencies)
    // The first connection leads nowhere, as one to the address of a deleted pod does.
    let connections = 0
    const relay = createServer((socket) => {
      onTestFinished(() => void socket.destroy())
      if (++connections > 1) pipeline(socket, connect(server.port, '127.0.0.1'), socket, () => {})
    })
    await once(relay.listen(0, '127.0.0.1'), 'listening')
    const address = `127.0.0.1:${(relay.address() as AddressInfo).port}`
    const clients = new NameServerClients()
    onTestFinished(() => {
      clients.close()
      relay.close()
    })
    const query = (timeoutMs: number) => clients.call(address, 'DescribeCluster', {}, { timeoutMs })
    const first =
      kind === 'query' ? query(500) : clients.register(address, registration(1), new AbortController().signal)
    await expect(first).rejects.toMatchObject({ code: 'TIMEOUT' })
    expect(await query(10_000)).toMatchObject({ groups: [] })
  },
)

test('an address that is none is refused in one sentence', async () => {
  const dependencies = { clock: steppedClock, logger: silentLogger }
  await expect(startNameServer({ listen: 'nowhere' }, dependencies)).rejects.toThrow(
    '"nowhere" is not host:port',
  )
})
