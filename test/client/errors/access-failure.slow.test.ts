/** Real handshakes, because the failures are recognized by the error texts of Node and OpenSSL. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { beforeAll, expect, test, vi } from 'vitest'
import { type ClientOptions, connect } from '../../../src/client/index.ts'
import { signatureHeaders } from '../../../src/rpc/client-security.ts'
import { Code } from '../../../src/rpc/generated/apache-enums.ts'
import type { SendMessageRequest, SendMessageResponse } from '../../../src/rpc/generated/apache-service.ts'
import { codecOf } from '../../../src/rpc/protos.ts'
import type { Method } from '../../../src/rpc/service.ts'
import { createAuthority, issueCertificate } from '../../../src/rpc/tls/authority.ts'
import type { CertificatePair } from '../../../src/rpc/tls/certificate-maker.ts'
import { writeCertificatePair } from '../../../src/rpc/tls/pem-files.ts'
import { serve } from '../../rpc/support/rpc-world.ts'
import { RealClock } from '../../../src/store/real-clock.ts'

const root = mkdtempSync(join(tmpdir(), 'dledger-client-tls-'))
const caPath = join(root, 'ca.crt')
const identity = { certPath: join(root, 'server.crt'), keyPath: join(root, 'server.key') }
const credentials = { accessKey: 'app', secretKey: 'secret' }
let material: CertificatePair & { readonly ca: string }

beforeAll(async () => {
  const authority = await createAuthority('test', Date.now())
  const server = await issueCertificate(
    authority,
    { type: 'member', cluster: 'c', group: 'g', hosts: [] },
    Date.now(),
  )
  await writeCertificatePair(root, 'ca', authority)
  await writeCertificatePair(root, 'server', server)
  material = { ...server, ca: authority.cert }
  return () => rmSync(root, { recursive: true })
}, 120_000)

/** Accepts the user's signature, and returns the namespace of the topic as the message id. */
const sendMessage: Method = {
  type: 'unary',
  path: '/apache.rocketmq.v2.MessagingService/SendMessage',
  handle: (context, bytes) => {
    const time = context.metadata('x-mq-date-time')?.replace(/(....)(..)(..T..)(..)/, '$1-$2-$3:$4:')
    const expected = signatureHeaders(credentials, Date.parse(time ?? '2000'))['authorization']
    const code = context.metadata('authorization') === expected ? Code.OK : Code.UNAUTHORIZED
    const { messages } = codecOf<SendMessageRequest>('apache.rocketmq.v2.SendMessageRequest').decode(bytes)
    const entries = messages.map(({ topic }) => ({ messageId: topic?.resourceNamespace }))
    return Promise.resolve(
      codecOf<SendMessageResponse>('apache.rocketmq.v2.SendMessageResponse').encode({
        status: { code },
        entries,
      }),
    )
  },
}

/** A retry until `timeoutMs` would outlast the test. */
async function send(ports: readonly number[], options: Omit<ClientOptions, 'endpoints'>): Promise<unknown> {
  const endpoints = ports.map((port) => `127.0.0.1:${port}`)
  await using client = await connect({ endpoints, credentials, timeoutMs: 600_000, ...options })
  return await client.send('orders', { body: 'x' })
}

test('a signed send in a namespace passes mutual TLS, after a member without TLS', async () => {
  await using plain = await serve([sendMessage])
  await using server = await serve([sendMessage], { tls: { ...material, mode: 'mutual' } })
  const sent = await send([plain.port, server.port], { tls: { caPath, ...identity }, namespace: 'staging' })
  expect(sent).toMatchObject({ status: 'stored', messageId: 'staging' })
})

test.each([
  ['required', {}, 'TLS_FAILED', 'requires TLS'],
  ['required', { tls: true }, 'TLS_FAILED', 'not signed by a trusted CA'],
  ['required', { tls: { caPath, serverName: 'other.example' } }, 'TLS_FAILED', 'another host name'],
  ['mutual', { tls: { caPath } }, 'TLS_FAILED', 'client certificate'],
  ['mutual', {}, 'TLS_FAILED', 'client certificate'],
  ['optional', { credentials: undefined }, 'UNAUTHENTICATED', '40100'],
  ['optional', { tls: { caPath: join(root, 'missing') } }, 'BAD_REQUEST', 'cannot read the CA certificate'],
] as const)('a send fails at once with its cause (%#)', async (mode, options, code, cause) => {
  await using server = await serve([sendMessage], { tls: { ...material, mode } })
  await expect(send([server.port], options)).rejects.toMatchObject({
    code,
    outcome: 'none',
    message: expect.stringContaining(cause) as unknown,
  })
})

test('a member that closes the handshake is retried, and the error suggests that it has no TLS', async () => {
  await using plain = await serve([sendMessage])
  // Each attempt seems to take its whole limit, which is so long that none can time out before its handshake.
  let now = 0
  using pauses = vi.spyOn(RealClock.prototype, 'sleep').mockResolvedValue()
  using _ = vi.spyOn(RealClock.prototype, 'mono').mockImplementation(() => (now += 300_000))
  await expect(send([plain.port], { tls: { caPath }, attemptTimeoutMs: 300_000 })).rejects.toThrow(
    'check that it offers TLS',
  )
  expect(pauses).toHaveBeenCalledTimes(1)
})
