/** Real members under too many clients, and under consumers whose group is deleted. */
import { once } from 'node:events'
import { type ClientHttp2Session, connect } from 'node:http2'
import { connect as connectTcp } from 'node:net'
import { afterEach, expect, test } from 'vitest'
import { LedgerClient } from '../../../../harness/clients/ledger-client.ts'
import { RawClient } from '../../../../harness/clients/raw-client.ts'
import { Group } from '../../../../harness/group.ts'
import { DrainingConsumer, until } from '../../../../jepsen-like/workloads/official-client.ts'
import { CLIENT_MEMORY_BYTES_MIN, LEDGER_ENTRY_BYTES_MAX } from '../../../../src/base/limits.ts'
import { PENDING_SOCKETS_MAX } from '../../../../src/dledger/peers/listener.ts'
import { Code } from '../../../../src/rpc/generated/apache-enums.ts'
import { framed } from '../../../../src/rpc/transport/framing.ts'
import { codecOf } from '../../../../src/rpc/protos.ts'
import { cli } from '../programs.ts'

let group: Group | undefined
const closers: (() => unknown)[] = []

afterEach(async () => {
  for (const close of closers.splice(0)) await close()
  await group?.close()
  group = undefined
})

function session(endpoint: string): ClientHttp2Session {
  const opened = connect(`http://${endpoint}`, { maxSessionMemory: 1_000 }).on('error', () => undefined)
  closers.push(() => opened.destroy())
  return opened
}

test('a member with more idle connections than descriptors keeps storing, and status names the limit', async () => {
  group = await Group.start({ count: 1 })
  const member = group.member(1)
  await member.admin.createTopic('orders')
  await member.signal('SIGTERM')
  member.start(512)
  await group.healthy()
  const client = new RawClient(member.endpoint)
  closers.push(() => client.close())
  expect((await client.send('orders', [{ body: 'before' }])).status?.code).toBe(Code.OK)

  for (let n = 0; n < 600; n++) await once(session(member.endpoint), 'connect')
  for (let n = 0; n <= PENDING_SOCKETS_MAX; n++) {
    const stranger = connectTcp(member.peerPort, '127.0.0.1').on('error', () => undefined)
    closers.push(() => stranger.destroy())
  }
  for (let n = 0; n < 20; n++) {
    expect((await client.send('orders', [{ body: Buffer.alloc(1 << 20, n) }])).status?.code).toBe(Code.OK)
  }
  const { text } = await cli('status', '-e', member.endpoint)
  expect(text).toContain('raise the open file limit (ulimit -n is 512')
  expect(text).toContain('the peer port had too many connections')
  expect(member.log()).toContain('client connection refused')
  expect(member.log()).not.toContain('EMFILE')
})

test('paused reads and unfinished messages get RESOURCE_EXHAUSTED, and other clients are served meanwhile', async () => {
  group = await Group.start({ count: 1, config: { clients: { memoryBytes: CLIENT_MEMORY_BYTES_MIN } } })
  const member = group.member(1)
  const ledger = new LedgerClient(member.endpoint)
  closers.push(() => ledger.close())
  const entry = Buffer.alloc(LEDGER_ENTRY_BYTES_MAX, 'e')
  await ledger.create('l')
  await ledger.append({ ledger: 'l', entries: [entry] })

  const hog = session(member.endpoint)
  const statuses: unknown[] = []
  const call = (name: string) =>
    hog
      .request({
        ':method': 'POST',
        ':path': `/dledger.v1.Ledger/${name}`,
        'content-type': 'application/grpc',
      })
      .on('error', () => undefined)
      .on('trailers', (trailers) => statuses.push(trailers['grpc-status']))
  const read = framed(codecOf<object>('dledger.v1.ReadRequest').encode({ ledger: 'l' }))
  const unfinished = framed(entry).subarray(0, -1)
  for (let n = 0; n < 20; n++) call('Read').end(read)
  for (let n = 0; n < 20; n++) call('AppendStream').write(unfinished)
  // 14 calls of 4 MiB fit into the share of large calls.
  await until('the excess is refused', 60_000, () => statuses.length >= 40 - 14)
  expect(new Set(statuses)).toEqual(new Set(['8']))

  await until('a large append is accepted', 60_000, () =>
    ledger.append({ ledger: 'l', entries: [entry] }).then(
      () => true,
      () => false,
    ),
  )
  expect(await ledger.readAll({ ledger: 'l' })).toHaveLength(2)
  expect(hog.destroyed).toBe(false)
  expect((await member.admin.describeMember())?.problems).toEqual([
    expect.stringContaining('clients.memoryBytes'),
  ])
})

test('group delete warns of consumers on other members, with and without a telemetry stream', async () => {
  group = await Group.start()
  const leader = await group.healthy()
  const [asked, other] = group.others(leader)
  if (asked === undefined || other === undefined) throw new Error('the group has three members')
  await leader.admin.createTopic('orders')
  for (const name of ['idle', 'official', 'raw']) await leader.admin.createGroup(name)
  const remove = (...args: string[]) => cli('group', 'delete', ...args, '-e', asked.endpoint)

  const raw = new RawClient(other.endpoint, 'raw@1')
  closers.push(() => raw.close())
  void raw.receive('orders', 'raw', { waitMs: 60_000 }).catch(() => undefined)
  const consumer = await DrainingConsumer.start(other.endpoint, 'orders', 'official')
  closers.push(() => consumer.stop())
  const isReading = async (): Promise<boolean> =>
    (await cli('group', 'describe', 'raw', '-e', leader.endpoint)).text.includes('orders')
  await until('the receive has arrived', 60_000, isReading)

  expect(JSON.parse((await remove('idle', '--json')).text)).toEqual({ deleted: 'idle' })
  expect(JSON.parse((await remove('raw', '--json')).text)).toEqual({
    deleted: 'raw',
    warnings: [expect.stringContaining('1 connected client (raw@1)')],
  })
  expect(await remove('official')).toMatchObject({
    code: 0,
    text: expect.stringContaining('Warning: Consumer group official has 1 connected client'),
  })
  expect(asked.log()).toContain('consumer group deleted while in use')
})
