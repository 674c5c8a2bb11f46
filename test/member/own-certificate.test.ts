import { X509Certificate } from 'node:crypto'
import { mkdtemp, readdir, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import type { BrokerConfig } from '../../src/config/config.ts'
import { ownCertificate } from '../../src/member/own-certificate.ts'
import { ManualClock, QuietLogger } from '../support/manual-clock.ts'

test('a member makes a certificate that names the address at which clients reach it, unless it was given one', async () => {
  const dataFolder = await mkdtemp(join(tmpdir(), 'own-certificate-'))
  const members = [1, 2].map((id) => ({ id, client: `mq-${id}.example:8081`, peer: `10.0.0.${id}:1` }))
  const config = { dataFolder, members, id: 2 } as unknown as BrokerConfig
  const made = await ownCertificate(config, new ManualClock(), new QuietLogger())
  const names = new X509Certificate(made.cert).subjectAltName
  expect(names).toContain('DNS:mq-2.example')
  expect(names).not.toContain('mq-1.example')
  const [key, cert] = ['server.key', 'server.crt'].map((name) => join(dataFolder, 'tls', name)) as [
    string,
    string,
  ]
  const other = { ...config, dataFolder: join(dataFolder, 'other'), tls: { key, cert } }
  expect((await ownCertificate(other, new ManualClock(), new QuietLogger())).cert).toEqual(made.cert)
  expect(await readdir(dataFolder)).toEqual(['tls'])
  await rm(dataFolder, { recursive: true })
})
