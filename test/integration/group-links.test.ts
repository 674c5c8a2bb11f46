/** Calls between two real broker groups without name servers: access control, a silent leader, and a restart. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { stringify } from 'yaml'
import { JoinedGroups } from '../../harness/joined-groups.ts'
import type { Credentials } from '../../src/rpc/client-security.ts'
import { editConfig } from './programs.ts'
import { SignedCaller } from './signed-caller.ts'

const WAIT = { timeout: 30_000, interval: 100 }
const ROOT = { accessKey: 'root', secretKey: 'secret-of-root' }

let folder: string
let cluster: JoinedGroups
let entry: SignedCaller
let sends = 0

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'dledger-links-'))
  const firstUserFile = join(folder, 'root.yaml')
  writeFileSync(firstUserFile, stringify(ROOT), { mode: 0o600 })
  const config = { auth: { mode: 'enforce', firstUserFile } }
  cluster = await JoinedGroups.start({
    group: (index) => ({ count: index === 0 ? 1 : 3, config, user: ROOT }),
  })
  await cluster.member(1).admin.call('CreateTopic', { name: 't', brokerGroups: ['broker-b'] })
  entry = new SignedCaller(cluster.member(0).endpoint)
})

afterAll(async () => {
  entry.close()
  await cluster.close()
  rmSync(folder, { recursive: true, force: true })
})

/** Sends through broker-a to the topic of broker-b. */
async function send(user?: Credentials): Promise<string> {
  const systemProperties = { messageId: `M${++sends}`, messageType: 1, bodyEncoding: 1 }
  const messages = [{ topic: { name: 't' }, systemProperties, body: Buffer.from('body') }]
  const { result, message } = await entry.call(
    '/apache.rocketmq.v2.MessagingService/SendMessage',
    { messages },
    user,
  )
  return result === 'ok' ? result : `${result} ${message}`
}

test('sends follow the election that replaces a frozen leader', async () => {
  await expect.poll(() => send(ROOT), WAIT).toBe('ok')
  const leader = await cluster.group(1).healthy()
  await leader.signal('SIGSTOP')
  await expect.poll(() => send(ROOT), WAIT).toBe('ok')
  await leader.signal('SIGCONT')
})

test('a group that restarts with access control off finds the other one, and is no way around it', async () => {
  const member = cluster.member(0)
  await member.signal('SIGKILL')
  editConfig(member, { auth: { mode: 'off' } })
  member.start()
  await cluster.group(0).healthy()
  await expect.poll(() => send(ROOT), WAIT).toContain('broker group "broker-b" refuses the call')
  await expect(cluster.cli(0, 'cluster', 'sync')).rejects.toThrow(/broker-b.*auth\.mode/s)
  expect(cluster.group(1).members.some((one) => one.log().includes('"via":"broker-a"'))).toBe(true)
})
