/** The procedure of docs/operating/securing-a-group.md on a running group under traffic. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { parse, stringify } from 'yaml'
import { Group } from '../../../harness/group.ts'
import type { Member } from '../../../harness/member.ts'
import { NameServerProcess } from '../../../harness/name-server.ts'
import { freePort } from '../../../harness/ports.ts'
import { sleep, WAIT } from '../../../harness/wait.ts'
import { connect } from '../../../src/client/index.ts'
import { openClient } from '../../../src/rpc/client.ts'
import { CONFIG_DEFAULTS } from '../../../src/config/config.ts'
import type { AdminCalls, MemberStatus } from '../../../src/rpc/generated/admin-types.ts'
import { createPki, memberOf, type TestCredentials } from '../../support/test-pki.ts'
import { cli, editConfig } from '../integration/programs.ts'

const { cluster } = CONFIG_DEFAULTS

function writePem(folder: string, name: string, credentials: TestCredentials): TestCredentials {
  const paths = {
    cert: join(folder, `${name}.crt`),
    key: join(folder, `${name}.key`),
    ca: join(folder, 'ca.crt'),
  }
  for (const part of ['cert', 'key', 'ca'] as const)
    writeFileSync(paths[part], credentials[part], { mode: 0o600 })
  return paths
}

test('an open group takes every stage member by member, and no send fails or is lost', async () => {
  const address = `127.0.0.1:${await freePort()}`
  const [group, pki] = await Promise.all([Group.start({ config: { nameServers: [address] } }), createPki()])
  onTestFinished(() => group.close())
  const { folder, members, endpoints } = group
  const nameServer = new NameServerProcess(address, folder)
  onTestFinished(() => nameServer.kill())
  nameServer.start()
  const tls = writePem(folder, 'member', await pki.issue(memberOf(cluster, 'broker-test')))
  const nameServerTls = writePem(folder, 'namesrv', await pki.issue({ type: 'namesrv', cluster, hosts: [] }))
  const profile = join(folder, 'admin.yaml')
  const entry = ['-e', endpoints.join(',')]
  await vi.waitFor(
    async () =>
      expect(await cli('user', 'create', 'admin', '--super', '--save', profile, ...entry)).toMatchObject({
        code: 0,
      }),
    WAIT,
  )
  const { accessKey, secretKey } = parse(readFileSync(profile, 'utf8')) as {
    accessKey: string
    secretKey: string
  }
  const secured = { credentials: { accessKey, secretKey }, tls: { caPath: tls.ca } }
  await group.member(1).admin.createTopic('orders')
  await group.member(1).admin.createGroup('billing')

  const open = await connect({ endpoints, timeoutMs: 60_000 })
  const signing = await connect({ endpoints, timeoutMs: 60_000, ...secured })
  onTestFinished(async () => void (await Promise.all([open.close(), signing.close()])))
  const traffic = { client: open, sent: [] as string[], failures: [] as unknown[], isOver: false }
  const sending = (async (): Promise<void> => {
    while (!traffic.isOver) {
      const body = `order ${traffic.sent.length}`
      await traffic.client.send('orders', { body }).catch((error: unknown) => traffic.failures.push(error))
      traffic.sent.push(body)
      await sleep(50)
    }
  })()
  onTestFinished(() => void (traffic.isOver = true))

  const moreSends = (): Promise<void> => {
    const count = traffic.sent.length
    return vi.waitFor(() => expect(traffic.sent.length).toBeGreaterThan(count + 1), WAIT)
  }
  const until = (member: Member, expected: object): Promise<void> =>
    vi.waitFor(async () => {
      await using admin = openClient<AdminCalls>({
        service: 'dledger.v1.Admin',
        address: member.endpoint,
        ...secured,
      })
      expect(await admin.call('DescribeMember', {}, { timeoutMs: 5_000 })).toMatchObject(expected)
    }, WAIT)
  const roll = async (
    change: Record<string, unknown>,
    expected: Partial<MemberStatus>,
    restarted = 0,
  ): Promise<void> => {
    for (const member of members) {
      editConfig(member, change)
      if (member.id === restarted) {
        await member.signal('SIGTERM')
        member.start()
      } else member.process?.kill('SIGHUP')
      await until(member, expected)
      await moreSends()
    }
  }
  const allTls = { peers: [{ usesTls: true }, { usesTls: true }], securityNotes: [], nameServerFailures: [] }

  await nameServer.reload({ tls: nameServerTls, peerTls: { mode: 'accept' } })
  await roll({ tls, peerTls: { mode: 'accept' } }, { peerTlsMode: 'accept' })
  await roll({ peerTls: { mode: 'prefer' } }, { peerTlsMode: 'prefer' }, 2)
  for (const member of members) await until(member, allTls)
  await roll({ peerTls: { mode: 'required' } }, { peerTlsMode: 'required' })
  await nameServer.reload({ tls: nameServerTls, peerTls: { mode: 'required' } })
  await roll({ auth: { mode: 'log' } }, { authMode: 'log' })
  traffic.client = signing
  await moreSends()
  await roll({ auth: { mode: 'enforce' } }, { authMode: 'enforce' })
  expect(await cli('status', '-e', address)).toMatchObject({
    code: 3,
    text: expect.stringMatching(/NOT ACCESSIBLE[^]*DLEDGER_ACCESS_KEY/),
  })
  await roll({ tls: { ...tls, mode: 'required' } }, { clientTlsMode: 'required' })
  traffic.isOver = true
  await sending
  expect(traffic.failures).toEqual([])

  for (const member of members) await until(member, allTls)
  expect(await cli('status', ...entry)).toMatchObject({ code: 3, text: expect.stringContaining('--ca FILE') })
  writeFileSync(profile, stringify({ accessKey, secretKey, ca: tls.ca }))
  const status = await cli('status', '--profile', profile, '-e', address, '--wait', 'degraded')
  expect(status.text).toContain(
    'Security of members 1, 2, 3: peerTls.mode required, tls.mode required, auth.mode enforce.',
  )
  const received: string[] = []
  const consumer = signing.consumer({ topic: 'orders', group: 'billing', invisibleMs: 300_000 })
  for await (const message of consumer.messages({
    batchSize: 32,
    signal: AbortSignal.timeout(WAIT.timeout),
  })) {
    if (received.push(message.text()) === traffic.sent.length) break
  }
  expect(received.toSorted()).toEqual(traffic.sent.toSorted())
})
