/** Real sockets on loopback, and a clock that only the test moves. */
import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { connect as connectTls } from 'node:tls'
import { describe, expect, onTestFinished, test } from 'vitest'
import { type ClientOptions, WebSocket } from 'ws'
import { ByteBudget } from '../../../src/rpc/limits/byte-budget.ts'
import { ConnectionLimit } from '../../../src/rpc/limits/connection-limit.ts'
import { PERIOD_MS } from '../../../src/rpc/limits/unauthenticated.ts'
import { type ClientStream, LINGER_MS_MAX } from '../../../src/rpc/streams/client-stream.ts'
import { type Admission, StreamPort, type StreamPortOptions } from '../../../src/rpc/streams/stream-port.ts'
import { createAuthority, issueCertificate } from '../../../src/rpc/tls/authority.ts'
import { OPENING_MS_MAX } from '../../../src/rpc/transport/acceptor.ts'
import { ManualClock, QuietLogger } from '../../support/simulated/manual-clock.ts'
import { until } from '../../support/simulated/stepped-clock.ts'

const HOST = '127.0.0.1'
const MIB = 1024 * 1024
const HELLO = '\x10hello'
const authority = await createAuthority('test', Date.now())
const ca = authority.cert
const TLS = { ...(await issueCertificate(authority, { type: 'server', hosts: [HOST] }, Date.now())), ca }
const DEVICE = await issueCertificate(authority, { type: 'client', name: 'device-7' }, Date.now())
const IMPOSTOR = await issueCertificate(
  await createAuthority('other', Date.now()),
  { type: 'client', name: 'device-7' },
  Date.now(),
)

/** Records what a stream delivers. */
class Reader {
  text = ''
  drains = 0
  isClosed = false
  dismissal: string | undefined
  readonly stream: ClientStream
  readonly admission: Admission

  constructor(stream: ClientStream, admission: Admission) {
    this.stream = stream
    this.admission = admission
  }

  received(chunk: Uint8Array): void {
    this.text += Buffer.from(chunk).toString('latin1')
  }

  drained(): void {
    this.drains++
  }

  closed(): void {
    this.isClosed = true
  }
}

async function open(options: Partial<StreamPortOptions<Reader>> = {}, connectionsMax = 100) {
  const [clock, logger] = [new ManualClock(), new QuietLogger()]
  const descriptors = { limit: 65_536, countOpen: async () => 0 }
  const limit = new ConnectionLimit({ descriptors, clock, logger, connectionsMax, hasOverflow: true })
  const budget = new ByteBudget(64 * MIB, clock, logger)
  const readers: Reader[] = []
  const port = new StreamPort<Reader>({
    host: HOST,
    port: 0,
    limit,
    budget,
    proxyProtocol: undefined,
    webSocket: {
      subprotocol: 'toy',
      messageBytesMax: MIB,
      hosts: ['Broker.test'],
      origins: ['https://app.test'],
      originsKey: 'origins',
    },
    isEnforcing: () => false,
    accept: (stream, admission) => readers[readers.push(new Reader(stream, admission)) - 1] as Reader,
    dismiss: (reader, reason) => {
      reader.dismissal = reason
    },
    clock,
    logger,
    ...options,
  })
  port.setTls({ ...TLS, mode: 'optional' })
  await port.listen()
  onTestFinished(async () => {
    const closed = port.close(0)
    clock.advance(0)
    await closed
  })
  const address = { host: HOST, port: port.port }
  const kept = (socket: Socket): Socket => {
    onTestFinished(() => void socket.destroy())
    return socket.on('error', () => undefined)
  }
  const tcp = (): Socket => kept(connect({ ...address, allowHalfOpen: true }))
  const tls = (more: object = {}): Socket => kept(connectTls({ ...address, ca, ...more }))
  const webSocket = async (scheme = 'ws', more: ClientOptions = {}, protocol = 'toy'): Promise<WebSocket> => {
    const client = new WebSocket(`${scheme}://${HOST}:${address.port}/any`, protocol, { ca, ...more })
    onTestFinished(() => client.terminate())
    await once(client, 'open')
    return client
  }
  /** Sends `HELLO` on a new connection, and returns both of its ends once that has arrived. */
  const greet = async (carrier: string, more: object = {}) => {
    const at = readers.length
    const client = carrier === 'tcp' ? tcp() : carrier === 'tls' ? tls(more) : await webSocket(carrier, more)
    const send = (text: string): unknown =>
      client instanceof WebSocket ? client.send(Buffer.from(text, 'latin1')) : client.write(text, 'latin1')
    const got = { bytes: 0, isEnded: false }
    client.on(
      client instanceof WebSocket ? 'message' : 'data',
      (chunk: Buffer) => (got.bytes += chunk.length),
    )
    client.on(client instanceof WebSocket ? 'close' : 'end', () => (got.isEnded = true))
    send(HELLO)
    await until(() => readers[at]?.text === HELLO)
    return { client, send, got, reader: readers[at] as Reader }
  }
  return { port, clock, limit, budget, readers, tcp, tls, webSocket, greet }
}

describe.each(['tcp', 'tls', 'ws', 'wss'])('over %s', (carrier) => {
  const isTls = carrier === 'tls' || carrier === 'wss'

  test('the progress of one large write is visible before it ends', async () => {
    const { client, reader, got } = await (await open()).greet(carrier)
    const seen = new Set<number | undefined>()
    client.pause()
    reader.stream.write(Buffer.alloc(32 * MIB))
    const watch = (): void => {
      seen.add(reader.stream.sentBytes)
      if (reader.stream.isBlocked) setImmediate(watch)
    }
    watch()
    client.resume()
    await until(() => got.bytes === 32 * MIB)
    expect(seen.size).toBeGreaterThan(2)
  })

  test('the stream names its client, and the common name of a verified certificate only', async () => {
    const { greet } = await open()
    const peers = []
    for (const certificate of [DEVICE, IMPOSTOR, {}])
      peers.push((await greet(carrier, certificate)).reader.stream.peer)
    expect(peers).toMatchObject(
      [isTls ? 'device-7' : undefined, undefined, undefined].map((certificateName) => ({
        host: HOST,
        isTls,
        certificateName,
      })),
    )
  })

  test('a client that does not read blocks the stream until it does', async () => {
    const { client, reader } = await (await open()).greet(carrier)
    client.pause()
    reader.stream.write(Buffer.alloc(16 * MIB))
    expect(reader.stream.isBlocked).toBe(true)
    client.resume()
    await until(() => reader.drains > 0 && !reader.stream.isBlocked)
  })

  test('the last bytes arrive although the client has sent more than was read', async () => {
    const { send, got, reader } = await (await open()).greet(carrier)
    reader.stream.pause()
    for (let count = 0; count < 4; count++) send('x'.repeat(MIB / 2))
    reader.stream.write(Buffer.alloc(8 * MIB))
    reader.stream.end()
    reader.stream.write(Buffer.alloc(1))
    await until(() => got.isEnded)
    expect([got.bytes, reader.text]).toEqual([8 * MIB, HELLO])
  })

  test('a client that never reads is closed a bounded time after the end', async () => {
    const { greet, clock, limit } = await open()
    const { client, reader } = await greet(carrier)
    client.pause()
    reader.stream.write(Buffer.alloc(16 * MIB))
    reader.stream.end()
    clock.advance(LINGER_MS_MAX)
    await until(() => limit.count === 0 && reader.isClosed)
  })

  test('an open stream has no timer', async () => {
    const { greet, clock } = await open()
    await greet(carrier)
    expect(clock.timers).toBe(0)
  })

  test('a stricter TLS mode dismisses and refuses the clients that it does not allow', async () => {
    const { greet, port } = await open()
    const [before, certified] = [await greet(carrier), await greet(carrier, DEVICE)]
    port.setTls({ ...TLS, mode: 'mutual' })
    const text = 'this port requires TLS with a client certificate (tls.mode: mutual)'
    expect([before.reader.dismissal, certified.reader.dismissal]).toEqual([text, isTls ? undefined : text])
    const { admission } = (await greet(carrier, DEVICE)).reader
    expect(admission.refusal()).toEqual(isTls ? undefined : { type: 'forbidden', text })
  })

  test.each(['TLS', 'WebSocket'] as const)('a port for %s only refuses the others', async (only) => {
    const { admission } = (await (await open({ only })).greet(carrier)).reader
    const isServed = only === 'TLS' ? isTls : carrier.startsWith('ws')
    expect(admission.refusal()?.text).toBe(isServed ? undefined : `this port requires ${only}`)
  })
})

test.each(['tcp', 'tls'])(
  'over %s, a client that has closed its side still gets an answer',
  async (carrier) => {
    const { client, got, reader } = await (await open()).greet(carrier, { allowHalfOpen: true })
    ;(client as Socket).end()
    await until(() => reader.isClosed)
    reader.stream.write(Buffer.alloc(3))
    reader.stream.end()
    await until(() => got.isEnded)
    expect(got.bytes).toBe(3)
  },
)

test('what a paused stream had read before a reset is still delivered', async () => {
  const { greet } = await open()
  const [{ client, send, reader }, other] = [await greet('tcp'), await greet('tcp')]
  reader.stream.pause()
  send('bye')
  // The other connection's bytes were sent later, so the member has read these too.
  other.send('.')
  await until(() => other.reader.text.endsWith('.'))
  ;(client as Socket).resetAndDestroy()
  await until(() => reader.isClosed)
  expect(reader.text).toBe(`${HELLO}bye`)
})

test('a WebSocket client that does not read gets one pong for its latest ping', async () => {
  const { webSocket, readers } = await open()
  const client = await webSocket()
  const reader = readers[0] as Reader
  const pongs: string[] = []
  client.on('pong', (data) => pongs.push(data.toString())).ping('read')
  await until(() => pongs.length === 1)
  client.pause()
  // More than the buffers of the kernel take.
  reader.stream.write(Buffer.alloc(64 * MIB))
  for (const data of ['first', 'second', 'latest']) client.ping(data)
  client.send(Buffer.from(HELLO))
  await until(() => reader.text === HELLO)
  client.resume()
  await until(() => pongs.includes('latest'))
  expect(pongs).toEqual(['read', 'latest'])
})

test('a connection that stalls while it opens is dropped', async () => {
  const { clock, limit, readers, tcp, tls } = await open()
  tcp()
  tcp().write('GET / HTTP/1.1\r\n')
  await once(tls(), 'secureConnect')
  await until(() => limit.count === 3)
  await until(() => {
    clock.advance(OPENING_MS_MAX)
    return limit.count === 0
  })
  expect(readers).toEqual([])
})

test('a connection that ends without a byte is closed at once', async () => {
  await once((await open()).tcp().end().resume(), 'close')
})

test('a client beyond the limit can be told why, and takes no slot', async () => {
  const { greet, limit } = await open({}, 1)
  const refusals = [await greet('tcp'), await greet('ws')].map(({ reader }) => reader.admission.refusal())
  expect(refusals).toEqual([
    undefined,
    { type: 'full', text: 'this member is at its limit of 1 connections' },
  ])
  expect(limit.count).toBe(1)
})

test('under access control, only a client that has authenticated may stay', async () => {
  const { greet, clock } = await open({ isEnforcing: () => true })
  const [known, unknown] = [(await greet('tls')).reader, (await greet('tls')).reader]
  known.admission.authenticated()
  clock.advance(PERIOD_MS)
  expect([known.dismissal, unknown.dismissal]).toEqual([
    undefined,
    'the client has not authenticated in time',
  ])
})

test('a PROXY header names the client, also under TLS and WebSocket', async () => {
  const { greet, tcp } = await open({ proxyProtocol: { from: [HOST], optional: false } })
  const socket = tcp()
  await new Promise((resolve) => socket.write('PROXY TCP4 192.0.2.7 192.0.2.1 4711 8883\r\n', resolve))
  const { reader } = await greet('wss', { createConnection: () => connectTls({ socket, host: HOST, ca }) })
  expect(reader.stream.peer).toMatchObject({ host: '192.0.2.7', port: 4711, isTls: true })
})

describe('WebSocket', () => {
  test('needs an upgrade with the subprotocol, and gets no compression', async () => {
    const { webSocket, port } = await open()
    expect((await fetch(`http://${HOST}:${port.port}/`)).status).toBe(426)
    await expect(webSocket('ws', {}, 'chat')).rejects.toThrow('400')
    expect(await webSocket('ws', { perMessageDeflate: true })).toMatchObject({
      protocol: 'toy',
      extensions: '',
    })
  })

  test.each([
    ['text', 'hello', 1003],
    ['too large', Buffer.alloc(MIB + 1), 1009],
  ])('a message that is %s closes the stream', async (_, message, code) => {
    const { client, reader } = await (await open()).greet('ws')
    ;(client as WebSocket).send(message)
    expect((await once(client, 'close'))[0]).toBe(code)
    expect(reader).toMatchObject({ isClosed: true, text: HELLO })
  })

  test('a large message is charged to the budget while it is incomplete', async () => {
    const { webSocket, budget } = await open()
    const client = await webSocket()
    for (const finish of [() => client.send(Buffer.alloc(1)), () => client.terminate()]) {
      client.send(Buffer.alloc(MIB / 2), { fin: false })
      await until(() => budget.usedBytes >= MIB / 2)
      finish()
      await until(() => budget.usedBytes === 0)
    }
  })

  test.each(['tls', 'wss'])(
    'an evicted %s stream closes without waiting for its client to read',
    async (carrier) => {
      const { greet, limit } = await open()
      const { client, reader } = await greet(carrier)
      client.pause()
      reader.stream.write(Buffer.alloc(8 * MIB))
      reader.stream.end(true)
      await until(() => limit.count === 0)
    },
  )

  test('a large message waits while the budget is exhausted', async () => {
    const { greet, budget, clock } = await open()
    const { send, reader } = await greet('ws')
    budget.overdraw(budget.limitBytes)
    send('x'.repeat(MIB / 2))
    await until(() => budget.refused.isRecent)
    budget.release(budget.limitBytes)
    clock.advance(200)
    await until(() => reader.text.length > MIB / 2)
  })

  test('without access control, a page from another host is refused unless it is listed', async () => {
    const { webSocket } = await open()
    for (const origin of ['https://other.test', 'null'])
      await expect(webSocket('ws', { origin })).rejects.toThrow('403')
    for (const origin of ['https://app.test', 'http://localhost:3000']) await webSocket('ws', { origin })
    await webSocket('ws', { origin: 'https://broker.test:1883', headers: { host: 'broker.test:1883' } })
  })

  test('a page whose own name was pointed at this machine is refused, unless a certificate vouches for the name', async () => {
    const { webSocket } = await open()
    for (const host of ['site.test:1883', 'localhost.localdomain:1883'])
      await expect(webSocket('ws', { origin: `http://${host}`, headers: { host } })).rejects.toThrow('403')
    await expect(webSocket('ws', { origin: 'http://192.0.2.9' })).rejects.toThrow('403')
    await webSocket('ws', { origin: 'http://192.0.2.9:1883', headers: { host: '192.0.2.9:1883' } })
    await webSocket('ws', { headers: { host: 'alias.test:1883' } })
    await webSocket('wss', { origin: 'https://localhost', headers: { host: 'localhost' } })
    await webSocket('wss', {
      origin: 'https://alias.test',
      headers: { host: 'alias.test' },
      rejectUnauthorized: false,
    })
  })

  test('with access control, such a page cannot use the certificate of the browser', async () => {
    const { greet } = await open({ isEnforcing: () => true })
    const nameFor = async (origin: string) =>
      (await greet('wss', { ...DEVICE, origin })).reader.stream.peer.certificateName
    expect([await nameFor('https://other.test'), await nameFor('https://app.test')]).toEqual([
      undefined,
      'device-7',
    ])
  })
})

describe.each(['tls', 'wss'])('over %s', (carrier) => {
  test.each([
    [['one'], 'one'],
    [['one,two'], 'o'],
    [['one', 'two', 'six'], 'x'],
    [['one,two', '!'], '!'],
    [['one,'.repeat(MIB), 'two'], 'o'],
  ])('the last TLS record never has several packets (%#)', async (writes, last) => {
    const { greet } = await open({ isOnePacket: (bytes) => bytes.length === 3 })
    const { client, got, reader } = await greet(carrier)
    const records: string[] = []
    client.on(carrier === 'tls' ? 'data' : 'message', (record: Buffer) => records.push(record.toString()))
    for (const text of writes) reader.stream.write(Buffer.from(text))
    await until(() => got.bytes === writes.join('').length)
    expect([records.join('') === writes.join(''), records.at(-1)]).toEqual([true, last])
    reader.stream.write(Buffer.from('one,two'))
    reader.stream.end()
    await until(() => got.isEnded)
    expect(records.join('').slice(-7)).toBe('one,two')
  })
})

test('a connection that is turned away is closed before the protocol can answer it', async () => {
  const { port, readers } = await open({ turnsAway: () => true })
  const socket = connect({ host: HOST, port: port.port }).on('error', () => undefined)
  socket.resume().write(HELLO)
  await until(() => socket.closed || readers.length > 0)
  expect(readers).toEqual([])
})
