/** A member's certificate and TLS mode over the life of its process. */
import { X509Certificate } from 'node:crypto'
import { existsSync } from 'node:fs'
import { expect, test } from 'vitest'
import { DAY_MS } from '../../src/base/units.ts'
import type { BrokerConfig } from '../../src/config/config.ts'
import { parseBrokerConfig } from '../../src/config/config-file.ts'
import { MemberTls } from '../../src/member/own-certificate.ts'
import { exposition } from '../../src/observe/prometheus.ts'
import { createAuthority, issueCertificate } from '../../src/rpc/tls/authority.ts'
import { writeCertificatePair } from '../../src/rpc/tls/pem-files.ts'
import type { ServerTls } from '../../src/rpc/transport/port-gate.ts'
import { TlsDirectory } from '../rpc/tls/tls-directory.ts'
import { ManualClock, QuietLogger } from '../support/simulated/manual-clock.ts'

function configIn(directory: TlsDirectory, keys = ''): BrokerConfig {
  const members = [1, 2].map((id) => ({ id, client: `mq-${id}.example:8081`, peer: `10.0.0.${id}:1` }))
  return parseBrokerConfig(
    `id: 2\ndata: data\nmembers: ${JSON.stringify(members)}\n${keys}`,
    directory.file('n2.yaml'),
  )
}

test('a member creates a certificate for its client address, and renews it while it runs', async () => {
  using directory = new TlsDirectory()
  const clock = new ManualClock()
  const tls = await MemberTls.open(configIn(directory, 'tls: { mode: required }'), clock, new QuietLogger())
  expect(existsSync(directory.file('data'))).toBe(false)
  await tls.start()
  const seen: ServerTls[] = []
  tls.follow((settings) => seen.push(settings))
  const names = new X509Certificate(tls.clientPort.cert).subjectAltName
  expect(names).toContain('DNS:mq-2.example')
  expect(names).not.toContain('mq-1.example')
  const ca = directory.read('data/tls/ca.crt')
  clock.advance(600 * DAY_MS)
  await tls.close()
  expect(seen.map(({ mode }) => mode)).toEqual(['required', 'required'])
  expect(tls.certificates.expiry.certificateMs).toBe(clock.wall() + 820 * DAY_MS)
  expect(directory.read('data/tls/ca.crt')).toBe(ca)
})

test('a reload changes the mode, and cannot take away the files that peer TLS uses', async () => {
  using directory = new TlsDirectory()
  const clock = new ManualClock()
  const authority = await createAuthority('c', clock.wall(), 20)
  const subject = { type: 'member', cluster: 'c', group: 'g', hosts: [] } as const
  await writeCertificatePair(directory.path, 'ca', authority)
  await writeCertificatePair(
    directory.path,
    'n2',
    await issueCertificate(authority, subject, clock.wall(), 10),
  )
  const config = configIn(
    directory,
    'tls: { cert: n2.crt, key: n2.key, ca: ca.crt }\npeerTls: { mode: required }',
  )
  const tls = await MemberTls.open(config, clock, new QuietLogger())
  const modes: string[] = []
  tls.follow(({ mode }) => modes.push(mode))
  const apply = await tls.prepare({ tls: { ...config.tls, mode: 'mutual' }, peerTls: { mode: 'prefer' } })
  expect(tls.peers.current?.mode).toBe('required')
  expect(modes).toEqual(['optional'])
  apply()
  expect(modes).toEqual(['optional', 'mutual'])
  expect(tls.peers.current?.mode).toBe('prefer')
  const page = await exposition(tls.metrics(), {})
  expect(page).toContain(`{certificate="server"} ${(clock.wall() + 10 * DAY_MS) / 1000}`)
  expect(page).toContain(`{certificate="ca"} ${(clock.wall() + 20 * DAY_MS) / 1000}`)
  expect(existsSync(directory.file('data'))).toBe(false)
  await tls.close()
})
