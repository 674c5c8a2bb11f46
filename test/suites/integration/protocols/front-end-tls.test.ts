/** A member's listeners wait for its certificate, and follow its TLS settings. The member runs in this process, so mutants reach it. */
import { X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { connect } from 'node:tls'
import { expect, test, vi } from 'vitest'
import { stringify } from 'yaml'
import { freePort, isFree } from '../../../../harness/ports.ts'
import { loopbackPlace } from '../../../../harness/member.ts'
import type { BrokerConfig } from '../../../../src/config/config.ts'
import { parseBrokerConfig } from '../../../../src/config/config-file.ts'
import { AccessSetup } from '../../../../src/member/access.ts'
import { MemberTls } from '../../../../src/member/own-certificate.ts'
import { startMember } from '../../../../src/member/start-member.ts'
import { createAuthority, issueCertificate } from '../../../../src/rpc/tls/authority.ts'
import { writeCertificatePair } from '../../../../src/rpc/tls/pem-files.ts'
import { RealClock } from '../../../../src/store/real-clock.ts'
import { TlsDirectory } from '../../../rpc/tls/tls-directory.ts'
import { QuietLogger } from '../../../support/simulated/manual-clock.ts'

test('the Remoting port serves a reloaded certificate', async () => {
  using directory = new TlsDirectory()
  const [clock, logger] = [new RealClock(), new QuietLogger()]
  const authority = await createAuthority('c', clock.wall(), 20)
  const subject = { type: 'member', cluster: 'c', group: 'g', hosts: ['127.0.0.1'] } as const
  const { endpoint, peerAddress } = await loopbackPlace()
  const port = await freePort()
  const configWithNewCertificate = async (name: string): Promise<BrokerConfig> => {
    await writeCertificatePair(
      directory.path,
      name,
      await issueCertificate(authority, subject, clock.wall(), 10),
    )
    const keys = {
      id: 1,
      data: 'data',
      bootstrap: 'front-end-tls',
      members: [{ id: 1, client: endpoint, peer: peerAddress }],
      remoting: { listen: `127.0.0.1:${port}`, vip: false },
      tls: { cert: `${name}.crt`, key: `${name}.key` },
    }
    return parseBrokerConfig(stringify(keys), directory.file('member.yaml'))
  }
  const serialOf = (name: string): string => new X509Certificate(directory.read(`${name}.crt`)).serialNumber

  const config = await configWithNewCertificate('old')
  const failures: unknown[] = []
  const events = eventsInto(failures)
  const tls = await MemberTls.open(config, clock, logger)
  const member = await startMember(config, clock, logger, events, tls, new AccessSetup(config, clock, logger))
  try {
    expect(await servedSerial(port, authority.cert)).toBe(serialOf('old'))
    const apply = await tls.prepare(await configWithNewCertificate('new'))
    apply()
    expect(await servedSerial(port, authority.cert)).toBe(serialOf('new'))
  } finally {
    await tls.close()
    await member.close()
  }
  expect(failures).toEqual([])
})

test('a member creates its certificate before it answers peers, whose calls can ask for its status', async () => {
  using directory = new TlsDirectory()
  const [clock, logger] = [new RealClock(), new QuietLogger()]
  const { endpoint, peerAddress } = await loopbackPlace()
  const members = [{ id: 1, client: endpoint, peer: peerAddress }]
  const keys = { id: 1, data: 'data', bootstrap: 'own-certificate', members }
  const config = parseBrokerConfig(stringify(keys), directory.file('member.yaml'))
  const tls = await MemberTls.open(config, clock, logger)
  const isPeerPortFree = (): Promise<boolean> => isFree(Number(peerAddress.split(':')[1]))
  const wasFree: boolean[] = []
  const start = tls.start.bind(tls)
  vi.spyOn(tls, 'start').mockImplementation(async () => {
    await start()
    wasFree.push(await isPeerPortFree())
  })

  const failures: unknown[] = []
  const access = new AccessSetup(config, clock, logger)
  const member = await startMember(config, clock, logger, eventsInto(failures), tls, access)
  try {
    expect([...wasFree, await isPeerPortFree()]).toEqual([true, false])
  } finally {
    await tls.close()
    await member.close()
  }
  expect(failures).toEqual([])
})

function eventsInto(failures: unknown[]) {
  return {
    roleChanged: () => undefined,
    setLogLevel: () => undefined,
    effectiveConfig: () => [],
    failed: (error: unknown) => void failures.push(error),
  }
}

async function servedSerial(port: number, ca: string): Promise<string> {
  const socket = connect({ host: '127.0.0.1', port, ca })
  try {
    await once(socket, 'secureConnect')
    return socket.getPeerCertificate().serialNumber
  } finally {
    socket.destroy()
  }
}
