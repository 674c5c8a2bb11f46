/** Made-up requests to a name server: an answer or a refusal, which changes nothing, and bounded memory. */
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { startNameServer } from '../../../src/namesrv/server.ts'
import { nameService } from '../../../src/namesrv/service.ts'
import type { DescribeClusterResponse, RegisterRequest } from '../../../src/rpc/generated/namesrv-types.ts'
import { codecOf } from '../../../src/rpc/protos.ts'
import { type CallContext, GrpcCode, GrpcFailure } from '../../../src/rpc/service.ts'
import { registration } from '../../namesrv/made-up.ts'
import { clock, grpcClient, unary } from '../../rpc/support/rpc-world.ts'
import { ManualClock, QuietLogger } from '../../support/simulated/manual-clock.ts'
import { fuzzedCalls } from './requests.ts'

const RUNS = Number(process.env['FUZZ_REQUESTS'] ?? 25_000) / 25
const OPTIONS = { numRuns: RUNS, seed: Number(process.env['FUZZ_SEED'] ?? 1), endOnFailure: true }
const SERVICE = 'dledger.v1.NameServer'
const REGISTER = `/${SERVICE}/Register`

const registrations = codecOf<RegisterRequest>('dledger.v1.RegisterRequest')
const clusters = codecOf<DescribeClusterResponse>('dledger.v1.DescribeClusterResponse')
const context: CallContext = {
  metadata: () => undefined,
  peer: '127.0.0.1:1',
  localAddress: '127.0.0.1:2',
  deadlineMono: Infinity,
  signal: new AbortController().signal,
}

class NameServer {
  readonly clock = new ManualClock()
  readonly #methods = nameService({ clock: this.clock, logger: new QuietLogger() })

  /** The response, or the refusal. */
  async call(path: string, request: Uint8Array): Promise<Uint8Array | GrpcFailure> {
    const method = this.#methods.find((one) => one.path === path)
    if (method?.type !== 'unary') throw new Error(`no call ${path}`)
    return method.handle(context, Buffer.from(request)).catch((error: unknown) => {
      if (!(error instanceof GrpcFailure)) throw error
      expect([GrpcCode.INVALID_ARGUMENT, GrpcCode.RESOURCE_EXHAUSTED], error.message).toContain(error.code)
      return error
    })
  }

  register(changes: Partial<RegisterRequest>): Promise<Uint8Array | GrpcFailure> {
    return this.call(REGISTER, registrations.encode(registration(1, changes)))
  }

  async groups(): Promise<DescribeClusterResponse['groups']> {
    const response = await this.call(`/${SERVICE}/DescribeCluster`, new Uint8Array())
    if (response instanceof GrpcFailure) throw response
    return clusters.decode(response).groups
  }
}

test('made-up requests get an answer each, refused ones change nothing, and all entries expire', async () => {
  const server = new NameServer()
  const calls = fuzzedCalls(SERVICE, ['c1', 'broker-0', 'hello', 'a\nb', '127.0.0.1:1'])
  const one = fc.oneof(...calls.map(({ path, requests }) => requests.map((request) => ({ path, request }))))
  let registered = 0
  const property = fc.property(one, async ({ path, request }) => {
    server.clock.advance(1_000)
    const before = await server.groups()
    const response = await server.call(path, request)
    const after = await server.groups()
    if (response instanceof GrpcFailure || path !== REGISTER) {
      expect(after).toEqual(before)
      return
    }
    registered += 1
    const { clusterId, group, memberId } = registrations.decode(request)
    const own = after.find((known) => known.clusterId === clusterId && known.group === group)
    expect(own?.liveness).toContainEqual(expect.objectContaining({ memberId, silentMs: 0 }))
  })
  await fc.assert(property, OPTIONS)
  expect(registered).toBeGreaterThan(RUNS / 100)
  server.clock.advance(120_001)
  expect(await server.groups()).toEqual([])
})

test('names that contain a separator do not merge two groups', async () => {
  const server = new NameServer()
  await server.register({ clusterId: 'a\nb', group: 'c' })
  await server.register({ clusterId: 'a', group: 'b\nc' })
  expect((await server.groups()).length).toBe(2)
})

const long = 'x'.repeat(100_000)
const member = { id: 1, clientEndpoint: 'h:1', peerEndpoint: 'h:2' }
const topic = { name: 't', messageType: 1, queueCount: 1 }

test.each<[string, Partial<RegisterRequest>]>([
  ['group', { group: long }],
  ['cluster_id', { clusterId: long }],
  ['cluster', { cluster: long }],
  ['version', { version: long }],
  ['endpoint', { members: [{ ...member, peerEndpoint: long }] }],
  ['members', { members: Array.from({ length: 1_000 }, () => member) }],
  ['topic name', { topics: [{ ...topic, name: long }] }],
  ['topics', { topics: Array.from({ length: 100_000 }, () => topic) }],
])('a registration beyond the limit of %s is refused with that name', async (name, changes) => {
  const server = new NameServer()
  expect(await server.register(changes)).toMatchObject({ message: expect.stringContaining(name) as unknown })
  expect(await server.groups()).toEqual([])
})

test('all registrations together have a limit, which spares known members and is freed by expiry', async () => {
  const server = new NameServer()
  const topics = Array.from({ length: 10_000 }, (_, n) => ({ ...topic, name: `${n}`.padEnd(1_000, 'x') }))
  let accepted = 0
  while (
    accepted < 40 &&
    !((await server.register({ group: `g${accepted}`, topics })) instanceof GrpcFailure)
  )
    accepted++
  expect(accepted).toBeGreaterThan(10)
  expect(accepted).toBeLessThan(40)
  expect(await server.register({ group: 'g0', topics })).not.toBeInstanceOf(GrpcFailure)
  server.clock.advance(120_001)
  expect(await server.register({ group: 'new', topics })).not.toBeInstanceOf(GrpcFailure)
})

test('a request of millions of empty topics is refused before it is decoded', async () => {
  await using server = await startNameServer({ listen: '127.0.0.1:0' }, { clock, logger: new QuietLogger() })
  const client = grpcClient(server.port)
  const emptyTopics = Buffer.alloc(6_000_000, Buffer.of(0x42, 0))
  await expect(unary(client, REGISTER, emptyTopics, 60_000)).rejects.toThrow('larger than 4194304')
  client.close()
})
