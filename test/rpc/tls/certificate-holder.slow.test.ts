/** The holder follows its files, keeps what works and warns before expiry. */
import { mkdirSync, renameSync, symlinkSync } from 'node:fs'
import { expect, test } from 'vitest'
import { DAY_MS } from '../../../src/base/units.ts'
import { createAuthority, issueCertificate } from '../../../src/rpc/tls/authority.ts'
import { CERTIFICATE_POLL_MS, CertificateHolder } from '../../../src/rpc/tls/certificate-holder.ts'
import type { CertificatePair } from '../../../src/rpc/tls/certificate-maker.ts'
import type { TlsPaths } from '../../../src/rpc/tls/tls-material.ts'
import { ManualClock, QuietLogger } from '../../support/simulated/manual-clock.ts'
import { TlsDirectory } from './tls-directory.ts'

const startMs = new ManualClock().wall()
const authority = await createAuthority('c', startMs, 2000)
const subject = { type: 'member', cluster: 'c', group: 'g', hosts: [] } as const
const first = await issueCertificate(authority, subject, startMs)
const second = await issueCertificate(authority, subject, startMs)

/** Switches all files at once, as Kubernetes updates a mounted secret. */
function publish(directory: TlsDirectory, version: string, { cert, key }: CertificatePair): TlsPaths {
  mkdirSync(directory.file(version))
  const files = { 'tls.crt': cert, 'tls.key': key, 'ca.crt': authority.cert }
  for (const [name, text] of Object.entries(files)) directory.write(`${version}/${name}`, text)
  symlinkSync(version, directory.file('next'))
  renameSync(directory.file('next'), directory.file('data'))
  return {
    cert: directory.file('data/tls.crt'),
    key: directory.file('data/tls.key'),
    ca: directory.file('data/ca.crt'),
  }
}

async function started(paths: TlsPaths) {
  const clock = new ManualClock()
  const holder = new CertificateHolder({ paths, use: 'member' }, clock, new QuietLogger())
  await holder.start()
  const changes: string[] = []
  holder.onChange(({ cert }) => changes.push(cert))
  return { clock, holder, changes }
}

test('a swapped symbolic link is noticed at the next interval', async () => {
  using directory = new TlsDirectory()
  const { clock, holder, changes } = await started(publish(directory, 'v1', first))
  await holder.poll()
  publish(directory, 'v2', second)
  clock.advance(CERTIFICATE_POLL_MS)
  await holder.close()
  expect(changes).toEqual([second.cert])
  expect(clock.timers).toBe(0)
})

test('a half-replaced pair is refused and reported until it is complete', async () => {
  using directory = new TlsDirectory()
  const paths = publish(directory, 'v1', first)
  const { holder, changes } = await started(paths)
  directory.write('data/tls.crt', second.cert)
  await holder.poll()
  await expect(holder.prepare({ paths, use: 'member' })).rejects.toThrow('does not belong to')
  expect(holder.current.cert).toBe(first.cert)
  expect(holder.warnings).toEqual([expect.stringContaining('a restart would fail: tls.key')])
  directory.write('data/tls.key', second.key)
  await holder.poll()
  expect([changes, holder.warnings]).toEqual([[second.cert], []])
  await holder.close()
})

test('the expiry of the certificate and of the CA is announced months ahead', async () => {
  using directory = new TlsDirectory()
  const { clock, holder } = await started(publish(directory, 'v1', first))
  const warningsOn = (day: number): string => {
    clock.wallOffsetMs = day * DAY_MS
    return holder.warnings.join('\n')
  }
  expect(warningsOn(639)).toBe('')
  expect(warningsOn(641)).toMatch(/^the TLS certificate \S+ expires at 2026-02-11T22:13:20Z/)
  expect(warningsOn(1636)).toMatch(/certificate \S+ expired at.*\nthe CA "CN=dledger CA c \w+" expires at/)
  await holder.close()
})
