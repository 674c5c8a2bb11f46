/** What `openssl s_client` can and cannot negotiate with the client port. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { rootCertificates } from 'node:tls'
import { afterAll, expect, test } from 'vitest'
import { loadOrCreateCertificate } from '../../../src/rpc/tls/certificate.ts'
import { listenerAuthorities } from '../../../src/rpc/tls/tls-options.ts'
import { serve } from '../support/rpc-world.ts'
import { TlsDirectory } from './tls-directory.ts'

const directory = new TlsDirectory()
afterAll(() => directory[Symbol.dispose]())
const certificate = await loadOrCreateCertificate(directory.path, [], Date.now())

/** The output of the client. After the handshake it is given `command`, or else the end of its input. */
async function handshake(options: string, command?: string): Promise<string> {
  await using server = await serve([], { certificate })
  const verification = [
    '-CAfile',
    certificate.caPath,
    '-x509_strict',
    '-verify_return_error',
    '-verify_ip',
    '127.0.0.1',
  ]
  const client = spawn('openssl', [
    's_client',
    '-connect',
    `127.0.0.1:${server.port}`,
    '-alpn',
    'h2',
    '-brief',
    ...verification,
    ...options.split(' '),
  ])
  let output = ''
  client.stdout.resume()
  client.stdin.on('error', () => undefined)
  client.stderr.on('data', (chunk: Buffer) => {
    const wasConnected = output.includes('Verification: OK')
    output += chunk.toString()
    if (wasConnected || !output.includes('Verification: OK')) return
    if (command === undefined) client.stdin.end()
    else client.stdin.write(command)
  })
  await once(client, 'close')
  return output
}

test.each(['-tls1_3', '-tls1_2 -cipher AESGCM', '-tls1_2 -cipher CHACHA20'])(
  '%s connects and verifies strictly',
  async (options) => {
    expect(await handshake(options)).toContain('Verification: OK')
  },
)

test.each([
  ['-tls1_2 -cipher ALL:!AESGCM:!CHACHA20:@SECLEVEL=0', 'alert handshake failure'],
  ['-tls1_1 -cipher ALL:@SECLEVEL=0', 'alert protocol version'],
])('%s is refused by the server', async (options, alert) => {
  expect(await handshake(options)).toContain(alert)
})

test('renegotiation is refused', async () => {
  expect(await handshake('-tls1_2', 'R\n')).toContain('no renegotiation')
})

test('a listener does without the public roots only if a generated CA has issued its certificate', () => {
  const [publicRoot = ''] = rootCertificates
  expect(listenerAuthorities(certificate.cert, undefined)).toEqual([])
  expect(listenerAuthorities(certificate.cert, publicRoot)).toBe(publicRoot)
  expect(listenerAuthorities(publicRoot, undefined)).toBeUndefined()
})
