import { promises as dns } from 'node:dns'
import { once } from 'node:events'
import { mkdtemp, rm } from 'node:fs/promises'
import { createServer as createHttpServer } from 'node:http'
import { constants, createServer } from 'node:http2'
import { type AddressInfo, isIP } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { ChannelCredentials, Client } from '@grpc/grpc-js'
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { RECEIVE_BYTES_MAX } from '../../src/base/limits.ts'
import type { MessagingServiceCalls, ReceiveMessageResponse } from '../../src/rpc/generated/apache-service.ts'
import { loadOrCreateCertificate } from '../../src/rpc/tls/certificate.ts'
import { openClient, type ServiceClient } from '../../src/rpc/client.ts'
import { codecOf } from '../../src/rpc/protos.ts'
import type { Method } from '../../src/rpc/service.ts'
import { Gate, plainSocket, serve, until } from './support/rpc-world.ts'

const service = 'apache.rocketmq.v2.MessagingService'
let folder = ''
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'client-'))
})
afterEach(() => rm(folder, { recursive: true }))

function open(port: number): ServiceClient<MessagingServiceCalls> {
  return openClient<MessagingServiceCalls>({ service, address: `127.0.0.1:${port}` })
}

function unaryMethod(name: string, handle: Extract<Method, { type: 'unary' }>['handle']): Method {
  return { type: 'unary', path: `/${service}/${name}`, handle }
}

test('a streamed response is gathered', async () => {
  const codec = codecOf<ReceiveMessageResponse>('apache.rocketmq.v2.ReceiveMessageResponse')
  const items = [
    codec.encode({ message: { body: Buffer.from('a') } }),
    codec.encode({ status: { code: 20_000 } }),
  ]
  const receive: Method = {
    type: 'serverStream',
    path: `/${service}/ReceiveMessage`,
    handle: () => Promise.resolve({ items }),
  }
  await using server = await serve([receive])
  await using client = open(server.port)
  const got = await client.collect('ReceiveMessage', { batchSize: 1 }, { timeoutMs: 60_000 })
  expect(got.map((item) => item.content)).toEqual(['message', 'status'])
  expect(got[0]?.message?.body.toString()).toBe('a')
})

test('metadata arrives', async () => {
  const seen: (string | undefined)[] = []
  const heartbeat = unaryMethod('Heartbeat', (context) => {
    seen.push(context.metadata('x-mq-client-id'))
    return Promise.resolve(Buffer.alloc(0))
  })
  await using server = await serve([heartbeat])
  await using client = open(server.port)
  await client.call('Heartbeat', {}, { timeoutMs: 60_000, metadata: { 'x-mq-client-id': 'me' } })
  expect(seen).toEqual(['me'])
})

test.each([
  { reset: 'NGHTTP2_REFUSED_STREAM', attempts: 2 },
  { reset: 'NGHTTP2_INTERNAL_ERROR', attempts: 1 },
] as const)('a call that meets $reset is made $attempts times', async ({ reset, attempts }) => {
  let streams = 0
  const server = createServer().on('stream', (stream) => {
    streams += 1
    stream.on('error', () => undefined).close(constants[reset])
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  await using client = open((server.address() as AddressInfo).port)
  await expect(client.call('Heartbeat', {}, { timeoutMs: 60_000 })).rejects.toMatchObject({ code: 'CLOSED' })
  expect(streams).toBe(attempts)
})

test('a call ends at its time-out, and at its signal, with an unknown outcome', async () => {
  const started = new Gate()
  const heartbeat = unaryMethod('Heartbeat', () => {
    started.open()
    return new Promise(() => undefined)
  })
  await using server = await serve([heartbeat])
  await using client = open(server.port)
  const abort = new AbortController()
  const call = client.call('Heartbeat', {}, { timeoutMs: 60_000, signal: abort.signal })
  await started.promise
  abort.abort()
  await expect(call).rejects.toMatchObject({ code: 'CANCELLED', outcome: 'unknown' })
  await expect(
    client.call('Heartbeat', {}, { timeoutMs: 60_000, signal: abort.signal }),
  ).rejects.toMatchObject({ code: 'CANCELLED', outcome: 'none' })
  // The deadlines of grpc-js use real time. The connection is open by now, so the deadline cannot precede it.
  await expect(client.call('Heartbeat', {}, { timeoutMs: 100 })).rejects.toMatchObject({
    code: 'TIMEOUT',
    outcome: 'unknown',
  })
})

test('a member that is not there is CLOSED, and found again when it is', async () => {
  const heartbeat = unaryMethod('Heartbeat', () => Promise.resolve(Buffer.alloc(0)))
  const first = await serve([heartbeat])
  const { port } = first
  await first.close(0)
  await using client = open(port)
  await expect(client.call('Heartbeat', {}, { timeoutMs: 60_000 })).rejects.toMatchObject({ code: 'CLOSED' })
  await using server = await serve([heartbeat], { port })
  await vi.waitFor(() => client.call('Heartbeat', {}, { timeoutMs: 60_000 }), 60_000)
  expect(server.connections).toBe(1)
})

test('a member is found at the new address of its name', async () => {
  await using server = await serve([unaryMethod('Heartbeat', () => Promise.resolve(Buffer.alloc(0)))])
  const answer = (address: string) => [{ address, family: isIP(address) }] as never
  const lookup = vi.spyOn(dns, 'lookup').mockResolvedValue(answer('::1'))
  onTestFinished(() => lookup.mockRestore())
  await using client = openClient<MessagingServiceCalls>({ service, address: `localhost:${server.port}` })
  const call = () => client.call('Heartbeat', {}, { timeoutMs: 60_000 })
  await expect(call()).rejects.toMatchObject({ code: 'CLOSED' })
  lookup.mockResolvedValue(answer('127.0.0.1'))
  // By default, gRPC keeps an address for 30 s.
  await vi.waitFor(call, 20_000)
  expect(server.connections).toBe(1)
})

test('a call that the service does not offer is NOT_IMPLEMENTED and has not happened', async () => {
  await using server = await serve([])
  await using client = open(server.port)
  await expect(client.call('QueryRoute', {}, { timeoutMs: 60_000 })).rejects.toMatchObject({
    code: 'NOT_IMPLEMENTED',
    outcome: 'none',
  })
})

test('a client with the path of the authority speaks TLS', async () => {
  const certificate = await loadOrCreateCertificate(folder, [], Date.now())
  const heartbeat = unaryMethod('Heartbeat', () => Promise.resolve(Buffer.alloc(0)))
  await using server = await serve([heartbeat], { certificate, plaintext: false })
  const address = `localhost:${server.port}`
  await using client = openClient<MessagingServiceCalls>({
    service,
    address,
    tls: { caPath: certificate.caPath },
  })
  expect(await client.call('Heartbeat', {}, { timeoutMs: 60_000 })).toEqual({ status: null })
})

test('closing a client ends its connection', async () => {
  const heartbeat = unaryMethod('Heartbeat', () => Promise.resolve(Buffer.alloc(0)))
  await using server = await serve([heartbeat])
  {
    await using client = open(server.port)
    await client.call('Heartbeat', {}, { timeoutMs: 60_000 })
    expect(server.connections).toBe(1)
  }
  await until(() => server.connections === 0)
  const { socket } = await plainSocket(server.port)
  socket.destroy()
})

test('a call that the server does not have did not happen', async () => {
  await using server = await serve([])
  await using client = open(server.port)
  await expect(client.call('Heartbeat', {}, { timeoutMs: 60_000 })).rejects.toMatchObject({
    code: 'NOT_IMPLEMENTED',
    outcome: 'none',
  })
})

test('calls with different metadata on one connection have different metadata keys', async () => {
  const keys = new Set<number | undefined>()
  const heartbeat = unaryMethod('Heartbeat', (context) => {
    keys.add(context.metadataKey)
    return Promise.resolve(Buffer.alloc(0))
  })
  await using server = await serve([heartbeat])
  await using client = open(server.port)
  for (const authorization of ['a', 'b'])
    await client.call('Heartbeat', {}, { timeoutMs: 60_000, metadata: { authorization } })
  expect(keys.size).toBe(2)
})

test.each(['grpc_proxy', 'https_proxy', 'http_proxy'])(
  '%s diverts a plain grpc-js client, but not the client of members and name servers',
  async (name) => {
    let tunnels = 0
    const proxy = createHttpServer().on('connect', (_, socket) => {
      tunnels++
      socket.destroy()
    })
    await once(proxy.listen(0, '127.0.0.1'), 'listening')
    onTestFinished(() => {
      proxy.close()
      vi.unstubAllEnvs()
    })
    for (const other of ['grpc', 'https', 'http', 'no', 'no_grpc']) vi.stubEnv(`${other}_proxy`, '')
    vi.stubEnv(name, `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`)
    const path = `/${service}/ReceiveMessage`
    await using server = await serve([
      { type: 'serverStream', path, handle: () => Promise.resolve({ items: [] }) },
    ])
    await using client = open(server.port)
    expect([await client.collect('ReceiveMessage', {}, { timeoutMs: 60_000 }), tunnels]).toEqual([[], 0])
    const plain = new Client(`127.0.0.1:${server.port}`, ChannelCredentials.createInsecure())
    plain.getChannel().getConnectivityState(true)
    await once(proxy, 'connect')
    plain.close()
  },
)

test('the largest reply of a receive fits into 16 windows of the stream and of the connection', async () => {
  const windows = []
  const server = createServer().on('stream', (stream) => {
    windows.push(stream.session.remoteSettings.initialWindowSize, stream.session.state.remoteWindowSize)
    stream.respond({ ':status': 200, 'grpc-status': '0' }, { endStream: true })
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  await using client = open((server.address() as AddressInfo).port)
  await client.collect('ReceiveMessage', {}, { timeoutMs: 60_000 })
  expect(windows.map((bytes) => RECEIVE_BYTES_MAX / bytes <= 16)).toEqual([true, true])
})
