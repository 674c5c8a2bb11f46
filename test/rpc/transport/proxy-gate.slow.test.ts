/** The PROXY protocol: its headers, and which source the protocols of a listener see. */
import { once } from 'node:events'
import { connect as connectHttp2 } from 'node:http2'
import type { Socket } from 'node:net'
import { connect as connectTls } from 'node:tls'
import { describe, expect, onTestFinished, test } from 'vitest'
import { parseNamesrvConfig } from '../../../src/config/config-file.ts'
import { TRANSPORTS } from '../../../src/config/config.ts'
import { exposureRefusal, visitOf } from '../../../src/console/server/exposure.ts'
import { startHttpListener } from '../../../src/health/endpoint/http-listener.ts'
import type { Method } from '../../../src/rpc/service.ts'
import { createAuthority } from '../../../src/rpc/tls/authority.ts'
import { framed } from '../../../src/rpc/transport/framing.ts'
import { loadTransport } from '../../../src/rpc/transport/load-transport.ts'
import { PROXY_HEADER_MS_MAX, ProxyGate } from '../../../src/rpc/transport/proxy-gate.ts'
import { parseProxyHeader } from '../../../src/rpc/transport/proxy-header.ts'
import type { OtherProtocol } from '../../../src/rpc/transport/server.ts'
import { ManualClock } from '../../support/simulated/manual-clock.ts'
import { clock, keepingLogger, plainSocket, serve, until } from '../support/rpc-world.ts'

const v1 = (line: string): Buffer => Buffer.from(`PROXY ${line}\r\n`)
const v2 = (hex: string): Buffer => Buffer.from(`0d0a0d0a000d0a515549540a${hex.replaceAll(' ', '')}`, 'hex')
const V1 = v1('TCP4 192.0.2.7 10.0.0.1 4321 8081')
const V2 = v2('21 11 000c c0000207 0a000001 10e1 1f91')
const IPV6 = '20010db8000000000000000000000007'
const SOURCE = { address: '192.0.2.7', port: 4321 }
const SOURCE6 = { address: '2001:db8::7', port: 4321 }
const TRUSTED = { from: ['127.0.0.0/8'], optional: false }
const REQUEST = Buffer.from('\0\0\0\0')
const certificate = await createAuthority('test', Date.now(), 1)

describe('a header', () => {
  test.each([
    ['version 1', V1, SOURCE],
    ['version 1 with IPv6', v1('TCP6 2001:DB8:0::7 ::1 4321 8081'), SOURCE6],
    ['version 1 without a source', v1('UNKNOWN anything'), undefined],
    ['version 2', V2, SOURCE],
    ['version 2 with IPv6', v2(`21 21 0024 ${IPV6} ${IPV6} 10e1 1f91`), SOURCE6],
    ['version 2 with an extension', v2('21 11 0010 c0000207 0a000001 10e1 1f91 04 0001 00'), SOURCE],
    ["a proxy's health check", v2('20 11 000c c0000207 0a000001 10e1 1f91'), undefined],
    ['version 2 without a source', v2('21 00 0000'), undefined],
  ])('of %s is parsed once it is complete', (_, header, source) => {
    for (let end = 1; end < header.length; end++)
      expect(parseProxyHeader(header.subarray(0, end))).toBeUndefined()
    const parsed = parseProxyHeader(Buffer.concat([header, REQUEST]))
    expect(parsed).toEqual({ type: 'header', bytes: header.length, source })
  })

  test.each([
    ['a host name', v1('TCP4 example.org 10.0.0.1 1 2')],
    ['the wrong family', v1('TCP4 ::1 ::1 1 2')],
    ['a port out of range', v1('TCP4 10.0.0.2 10.0.0.1 65536 2')],
    ['a line without end', Buffer.from('PROXY UNKNOWN '.padEnd(107))],
    ['another version', v2('31 11 000c')],
    ['an excessive length', v2('21 11 ffff')],
    ['an unknown family', v2('21 41 0000')],
    ['incomplete addresses', v2('21 21 000c c0000207 0a000001 10e1 1f91')],
  ])('with %s is invalid', (_, header) => {
    expect(parseProxyHeader(header)?.type).toBe('invalid')
  })
})

/** Answers its first bytes with the source, as the socket and the budgets see it. */
const otherProtocol: OtherProtocol = (socket, gate) => {
  socket.once('data', () => socket.end(`${socket.remoteAddress} ${gate.host}`))
  return { drain: () => undefined, close: () => socket.destroy() }
}

async function exchange(port: number, ...parts: readonly Buffer[]): Promise<string> {
  const { socket, closed } = await plainSocket(port)
  socket.write(Buffer.concat(parts))
  return String(await closed)
}

/** A connection that has sent `header`, with TLS behind it if `protocols` is given. */
async function proxied(port: number, header: Buffer, protocols?: string[]): Promise<Socket> {
  const { socket } = await plainSocket(port)
  onTestFinished(() => void socket.destroy())
  socket.removeAllListeners('data').pause()
  await new Promise((resolve) => socket.write(header, resolve))
  if (protocols === undefined) return socket
  const secured = connectTls({ socket, ALPNProtocols: protocols, rejectUnauthorized: false })
  await once(
    secured.on('error', () => undefined),
    'secureConnect',
  )
  return secured
}

async function answerTo(socket: Socket, request: Buffer | string): Promise<string> {
  socket.write(request)
  return String((await once(socket.resume(), 'data'))[0])
}

describe('a listener', () => {
  test.each(TRANSPORTS)('gives gRPC calls the source, with and without TLS (%s)', async (name) => {
    const peer: Method = {
      type: 'unary',
      path: '/t/Peer',
      handle: async (context) => Buffer.from(context.peer),
    }
    const transport = await loadTransport(name)
    await using server = await serve([peer], { transport, certificate, proxyProtocol: TRUSTED })
    for (const protocols of [undefined, ['h2']]) {
      const socket = await proxied(server.port, V2, protocols)
      const session = connectHttp2('http://localhost', { createConnection: () => socket })
      const headers = { ':method': 'POST', ':path': '/t/Peer', 'content-type': 'application/grpc' }
      const stream = session.on('error', () => undefined).request(headers)
      const answer = Buffer.concat(await stream.end(framed(Buffer.of())).toArray())
      session.destroy()
      expect(String(answer.subarray(5))).toBe('192.0.2.7:4321')
    }
  })

  test('gives another protocol the source, also when two connections claim the same one', async () => {
    await using server = await serve([], { otherProtocol, certificate, proxyProtocol: TRUSTED })
    const secured = await proxied(server.port, V1, [])
    expect(await exchange(server.port, V1, REQUEST)).toBe('192.0.2.7 192.0.2.7')
    expect(await answerTo(secured, REQUEST)).toBe('192.0.2.7 192.0.2.7')
  })

  test.each([
    ["a client on the proxy's host", v1('TCP4 127.0.0.1 10.0.0.1 4321 8081')],
    ['the same over IPv6', v1('TCP6 ::1 ::1 4321 8081')],
    ['the same as a mapped address', v1('TCP6 ::ffff:127.0.0.1 ::1 4321 8081')],
    ['a client that the proxy does not name', v1('UNKNOWN')],
    ["a client of the proxy's Unix socket", v2('21 31 0000')],
  ])('does not take a proxied connection for a local one: %s', async (_, header) => {
    await using server = await serve([], { otherProtocol, certificate, proxyProtocol: TRUSTED })
    expect(await exchange(server.port, header, REQUEST)).toBe('0.0.0.0 0.0.0.0')
    expect(await answerTo(await proxied(server.port, header, []), REQUEST)).toBe('0.0.0.0 0.0.0.0')
  })

  test('serves the console of a member without access control to no proxied connection', async () => {
    const policy = { isEnforcing: false, requiresTls: false, hosts: [] }
    const listener = await startHttpListener({
      address: { host: '127.0.0.1', port: 0 },
      proxies: new ProxyGate({ ...TRUSTED, optional: true }, clock, keepingLogger()),
      tls: () => undefined,
      onRefused: () => undefined,
      poolOf: () => 'console',
      handle: (request, response) => response.end(exposureRefusal(visitOf(request), policy) ?? 'served'),
    })
    onTestFinished(() => listener.close())
    const get = Buffer.from('GET / HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n')
    expect(await exchange(listener.port, get)).toMatch(/served$/)
    const header = v1('TCP4 127.0.0.1 127.0.0.1 4321 5557')
    expect(await exchange(listener.port, header, get)).toContain('only on its own machine')
  })

  test('reads only one header', async () => {
    await using server = await serve([], { otherProtocol, proxyProtocol: TRUSTED })
    const forged = v2('21 11 000c 0a000063 0a000001 10e1 1f91')
    expect(await exchange(server.port, V1, forged, REQUEST)).toBe('192.0.2.7 192.0.2.7')
  })

  test('takes no source from an address that is not configured', async () => {
    await using server = await serve([], {
      otherProtocol,
      proxyProtocol: { from: ['127.0.0.2'], optional: true },
    })
    expect(await exchange(server.port, V2, REQUEST)).toBe('127.0.0.1 127.0.0.1')
  })

  test.each([
    ['127.0.0.0/31', '192.0.2.7'],
    ['127.0.0.2/31', '127.0.0.1'],
  ])('that trusts the subnet %s sees the source %s', async (subnet, source) => {
    await using server = await serve([], { otherProtocol, proxyProtocol: { from: [subnet], optional: true } })
    expect(await exchange(server.port, V2, REQUEST)).toBe(`${source} ${source}`)
  })

  test('refuses a proxy without a header, unless the header is optional', async () => {
    const logger = keepingLogger()
    await using strict = await serve([], { otherProtocol, logger, proxyProtocol: TRUSTED })
    await using lenient = await serve([], { otherProtocol, proxyProtocol: { ...TRUSTED, optional: true } })
    expect(await exchange(strict.port, REQUEST)).toBe('')
    expect(logger.lines).toMatchObject([{ facts: { from: '127.0.0.1', reason: 'the header is missing' } }])
    expect(await exchange(lenient.port, REQUEST)).toBe('127.0.0.1 127.0.0.1')
    expect(await exchange(lenient.port, v1('TCP4'), REQUEST)).toBe('')
  })

  test('counts a connection with an incomplete header, and closes it at the time limit', async () => {
    const manual = new ManualClock()
    const limits = { connectionsMax: 1, prefaceMsMax: 10 * PROXY_HEADER_MS_MAX }
    await using server = await serve([], { ...limits, otherProtocol, clock: manual, proxyProtocol: TRUSTED })
    const slow = exchange(server.port, V1.subarray(0, 10))
    await until(() => server.connections === 1)
    expect(await exchange(server.port, V1, REQUEST)).toBe('')
    manual.advance(PROXY_HEADER_MS_MAX)
    expect(await slow).toBe('')
  })

  test('gives HTTP requests the source, with and without TLS', async () => {
    const listener = await startHttpListener({
      address: { host: '127.0.0.1', port: 0 },
      tls: () => ({ ...certificate, mode: 'optional' }),
      proxies: new ProxyGate(TRUSTED, clock, keepingLogger()),
      onRefused: () => undefined,
      poolOf: () => 'console',
      handle: (request, response) => response.end(request.socket.remoteAddress),
    })
    onTestFinished(() => listener.close())
    const get = 'GET / HTTP/1.1\r\nhost: a\r\nconnection: close\r\n\r\n'
    expect(await exchange(listener.port, V2, Buffer.from(get))).toMatch(/192\.0\.2\.7$/)
    expect(await answerTo(await proxied(listener.port, V1, ['http/1.1']), get)).toMatch(/192\.0\.2\.7$/)
  })
})

test.each(['lb.example.org', '10.0.0.0/33', '10.0.0.0/', '::/129'])(
  '%s is refused as a proxy address',
  (text) => {
    const load = (): unknown => parseNamesrvConfig(`proxyProtocol: { from: ['${text}'] }`, 'namesrv.yaml')
    expect(load).toThrow('IP addresses or CIDR blocks')
  },
)
