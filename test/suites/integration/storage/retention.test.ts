/** Segments that go while a group runs, with a member that dies and comes back. */
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, expect, test } from 'vitest'
import { LedgerClient } from '../../../../harness/clients/ledger-client.ts'
import { RawClient } from '../../../../harness/clients/raw-client.ts'
import { Group } from '../../../../harness/group.ts'
import type { Member } from '../../../../harness/member.ts'
import { Code } from '../../../../src/rpc/generated/apache-enums.ts'
import { until } from '../../../../jepsen-like/workloads/official-client.ts'
import { cli } from '../programs.ts'

const MIB = 1024 * 1024
const TOPIC = 'kept'
const BODY_BYTES = 2 * MIB
const WAIT_MS_MAX = 90_000

let group: Group | undefined

afterEach(async () => {
  await group?.close()
  group = undefined
})

function segmentsOf(member: Member): string[] {
  return readdirSync(join(member.dataFolder, 'log')).filter((name) => name.endsWith('.segment'))
}

function nameOf(body: Uint8Array): string {
  return Buffer.from(body.subarray(0, 16)).toString('latin1').replace(/\.+$/, '')
}

async function sendSome(client: RawClient, first: number, count: number, bytes = BODY_BYTES): Promise<void> {
  for (let n = first; n < first + count; n++) {
    const { status } = await client.send(TOPIC, [{ body: `m${n}`.padEnd(bytes, '.') }], WAIT_MS_MAX)
    expect(status?.code).toBe(Code.OK)
  }
}

test('a log beyond the retention size loses its oldest segments on every member, and nothing that is in flight', async () => {
  group = await Group.start({
    config: { log: { segmentBytes: 64 * MIB }, retention: { bytes: 128 * MIB } },
  })
  const running = group
  const leader = await running.healthy()
  await leader.admin.createTopic(TOPIC, 1)
  const client = new RawClient(running.others(leader)[0]?.endpoint ?? '')
  await sendSome(client, 0, 3)
  const held = await client.receive(TOPIC, 'g', { batchSize: 2, invisibleS: 600 })
  expect(held.messages.map((one) => nameOf(one.body))).toEqual(['m0', 'm1'])
  await sendSome(client, 3, 64)
  await until('the first segment is gone everywhere', WAIT_MS_MAX, async () => {
    return running.members.every((member) => !segmentsOf(member).includes(`${'0'.repeat(20)}.segment`))
  })
  const victim = running.others(leader)[1]
  await victim?.signal('SIGKILL')
  await sendSome(client, 67, 30)
  victim?.start()
  await running.healthy()
  // Both would now come again soon, m0 first, but m0 is acknowledged.
  const renewed = []
  for (const message of held.messages) renewed.push(await client.changeInvisible(TOPIC, 'g', message, 15))
  expect((await client.ack(TOPIC, 'g', renewed.slice(0, 1))).status?.code).toBe(Code.OK)
  await leader.signal('SIGKILL')
  leader.start()
  await running.healthy()
  await until('all members keep the same segments', WAIT_MS_MAX, async () => {
    const kept = running.members.map((member) => segmentsOf(member).join())
    return new Set(kept).size === 1
  })
  const names: string[] = []
  await until('the message in flight comes again', WAIT_MS_MAX, async () => {
    const { messages } = await client.receive(TOPIC, 'g', { batchSize: 4, invisibleS: 600 })
    names.push(...messages.map((one) => nameOf(one.body)))
    await client.ack(TOPIC, 'g', messages)
    return names.includes('m1')
  })
  expect(names).not.toContain('m0')
  expect(names).not.toContain('m2')
  expect(new Set(names).size).toBe(names.length)
  client.close()
  await running.sameDigest()
})

test('a member whose place in the log is gone gets the state while sends go on and can lead, and ledger entries outlive their segments', async () => {
  group = await Group.start({
    config: { log: { segmentBytes: 64 * MIB }, retention: { bytes: 128 * MIB, awayBytes: 0 } },
  })
  const running = group
  const leader = await running.healthy()
  await leader.admin.createTopic(TOPIC, 1)
  const ledger = new LedgerClient(leader.endpoint)
  await ledger.create('audit')
  const bodies = Array.from({ length: 2_000 }, (_, n) => `entry ${n}`.padEnd(5_000, '.'))
  for (let at = 0; at < bodies.length; at += 500) {
    const entries = bodies.slice(at, at + 500).map((body) => Buffer.from(body))
    await ledger.append({ ledger: 'audit', entries })
  }
  const away = running.others(leader)[0] as Member
  await away.signal('SIGKILL')
  const client = new RawClient(leader.endpoint)
  await sendSome(client, 0, 70)
  const isGone = (member: Member): boolean => !segmentsOf(member).includes(`${'0'.repeat(20)}.segment`)
  await until('the segment with the entries is gone', WAIT_MS_MAX, async () => isGone(leader))
  away.start()
  await until('the member has installed the state', WAIT_MS_MAX, async () => {
    await sendSome(client, 0, 1, 1_000)
    return away.log().includes('state of the group installed')
  })
  await running.healthy()
  // If the floor moved during the transfer, the leader deletes its segments only after the transfer's hold has ended.
  await until(
    'both keep the same segments',
    WAIT_MS_MAX,
    () => segmentsOf(leader).join() === segmentsOf(away).join(),
  )
  expect(await cli('member', 'transfer', String(away.id), '-e', leader.endpoint)).toMatchObject({ code: 0 })
  await sendSome(client, 0, 1, 1_000)
  client.close()
  expect(await running.healthy()).toBe(away)
  for (const member of running.members) {
    const reader = new LedgerClient(member.endpoint)
    const entries = await reader.readAll({ ledger: 'audit' })
    reader.close()
    expect(entries.map(({ index }) => index)).toEqual(bodies.map((_, n) => n + 1))
    expect(entries.every(({ body }, n) => body.toString() === bodies[n])).toBe(true)
    expect(isGone(member)).toBe(true)
  }
  ledger.close()
  await running.sameDigest()
  const file = join(running.folder, 'group.dls')
  const saved = await cli('snapshot', 'save', file, '-e', leader.endpoint, '--json')
  expect(saved).toMatchObject({ code: 0 })
  expect(await cli('snapshot', 'inspect', file, '--json')).toEqual(saved)
})
