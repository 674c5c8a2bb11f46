import { EventEmitter } from 'node:events'
import { status } from '@grpc/grpc-js'
import { expect, test } from 'vitest'
import {
  ConnectionLimit,
  MEASURE_EVERY_MS,
  OVERFLOW_CONNECTIONS_MAX,
  reserveOf,
} from '../../../src/rpc/limits/connection-limit.ts'
import type { Method } from '../../../src/rpc/service.ts'
import { ManualClock, QuietLogger, settle } from '../../support/simulated/manual-clock.ts'
import { grpcClient, plainSocket, serve, unary, until } from '../support/rpc-world.ts'

class FakeSocket extends EventEmitter {
  readonly remoteAddress = 'host'
  isOpen = true

  destroy(): void {
    this.isOpen = false
    this.emit('close')
  }
}

async function world(descriptorLimit: number, hasOverflow = false) {
  const clock = new ManualClock()
  const sockets: FakeSocket[] = []
  const own = { files: 40 }
  const open = (): number => own.files + sockets.filter(({ isOpen }) => isOpen).length
  const descriptors = { limit: descriptorLimit, countOpen: async () => open() }
  const limit = new ConnectionLimit({ descriptors, clock, logger: new QuietLogger(), hasOverflow })
  await limit.start()
  const connect = (count: number, under = limit): string[] =>
    Array.from({ length: count }, () => {
      const socket = new FakeSocket()
      sockets.push(socket)
      const verdict = under.admit(socket)
      if (verdict === 'refused') socket.destroy()
      return verdict
    })
  const measure = async (): Promise<void> => {
    clock.advance(MEASURE_EVERY_MS)
    await settle()
  }
  return { limit, sockets, own, open, connect, measure }
}

test.each([256, 1_024, 4_096])(
  'with %i descriptors clients get all but the own ones and the reserve',
  async (count) => {
    const { limit, open, connect } = await world(count)
    connect(count)
    expect(count - open()).toBe(reserveOf(count))
    expect(limit.refused.total).toBe(count - limit.count)
    expect(limit.isBoundByDescriptors).toBe(true)
  },
)

test('without a descriptor limit the fixed one holds', async () => {
  const { limit } = await world(Number.POSITIVE_INFINITY)
  expect([limit.max, limit.isBoundByDescriptors]).toEqual([10_000, false])
})

test('as storage grows the newest clients are closed, before the descriptors run out', async () => {
  const { limit, sockets, own, open, connect, measure } = await world(1_024)
  connect(limit.max)
  own.files += 50
  await measure()
  expect(sockets.every(({ isOpen }) => isOpen)).toBe(true)
  expect(connect(1)).toEqual(['refused'])
  for (; own.files < 550; own.files += 20) {
    await measure()
    expect(1_024 - open()).toBeGreaterThanOrEqual(reserveOf(1_024) / 2)
  }
  expect([sockets[0]?.isOpen, sockets.at(-2)?.isOpen]).toEqual([true, false])
  own.files = 40
  await measure()
  expect(connect(1)).toEqual(['admitted'])
})

test('the overflow is bounded, and its oldest connection makes room', async () => {
  const { limit, sockets, connect } = await world(1_024, true)
  connect(limit.max)
  expect(new Set(connect(100))).toEqual(new Set(['overflow']))
  const kept = sockets.slice(limit.max).map(({ isOpen }) => isOpen)
  expect(kept.indexOf(true)).toBe(100 - OVERFLOW_CONNECTIONS_MAX)
  limit.redirect('host')
  expect(connect(2)).toEqual(['refused', 'overflow'])
})

test('a full server answers status calls, refuses others with the cause, and fails their reconnect', async () => {
  const method = (path: string): Method => ({ type: 'unary', path, handle: async (_, request) => request })
  const options = { connectionsMax: 1, statusPaths: new Set(['/t/status']) }
  await using server = await serve([method('/t/status'), method('/t/send')], options)
  const idle = await plainSocket(server.port)
  await until(() => server.connections === 1)
  const client = grpcClient(server.port)
  expect(String(await unary(client, '/t/status', Buffer.from('up')))).toBe('up')
  await expect(unary(client, '/t/send', Buffer.from('m'))).rejects.toMatchObject({
    code: status.RESOURCE_EXHAUSTED,
    details: 'the server has reached its limit of client connections',
  })
  client.close()
  expect((await (await plainSocket(server.port)).closed).byteLength).toBe(0)
  idle.socket.destroy()
})

test('a share leaves a quarter of the descriptors to the main limit, and together they keep the reserve', async () => {
  const { limit, open, connect, measure } = await world(4_096)
  const share = limit.share('mqtt', 100_000)
  const pool = limit.max
  connect(4_096, share)
  await measure()
  expect([limit.max, share.count]).toEqual([Math.ceil(pool / 4), pool - Math.ceil(pool / 4)])
  connect(4_096)
  expect(open()).toBe(4_096 - reserveOf(4_096) - OVERFLOW_CONNECTIONS_MAX)
})

test('a share has its own count and limit, and is the first to shrink when descriptors run low', async () => {
  const { limit, own, connect, measure } = await world(4_096)
  const share = limit.share('mqtt', 2_000)
  connect(100)
  connect(2_001, share)
  expect([limit.count, limit.refused.total, share.count, share.refused.total]).toEqual([100, 0, 2_000, 1])
  own.files += 1_800
  await measure()
  expect(limit.count).toBe(100)
  expect(share.count).toBe(share.max)
  expect(share.count).toBeLessThan(1_000)
})

test('one user leaves connections for the others, and regains those that close', async () => {
  const { limit, sockets, connect } = await world(10_000)
  const mqtt = limit.share('mqtt', 34)
  const signIn = (user: string): string | undefined => {
    connect(1, mqtt)
    const socket = sockets.at(-1) ?? expect.fail()
    const refusal = mqtt.assign(socket, user)
    if (refusal !== undefined) socket.destroy()
    return refusal
  }
  for (let count = 0; count < 32; count++) expect(signIn('a')).toBeUndefined()
  expect([signIn('a'), signIn('b')]).toEqual([
    expect.stringContaining('user "a" has used its share'),
    undefined,
  ])
  for (const socket of sockets.slice(0, 2)) socket.destroy()
  expect(signIn('a')).toBeUndefined()
})
