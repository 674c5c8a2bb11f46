/** Tables and message index of real members are deleted or damaged after retention has removed a segment. */
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { RawClient } from '../../../../harness/clients/raw-client.ts'
import { Group } from '../../../../harness/group.ts'
import type { Member } from '../../../../harness/member.ts'
import { WAIT } from '../../../../harness/wait.ts'
import { until } from '../../../../jepsen-like/workloads/official-client.ts'
import { Code } from '../../../../src/rpc/generated/apache-enums.ts'

const MIB = 1024 * 1024
const TOPIC = 'derived'

let group: Group

beforeAll(async () => {
  group = await Group.start({ config: { log: { segmentBytes: 64 * MIB }, retention: { bytes: 128 * MIB } } })
  const leader = await group.healthy()
  await leader.admin.createTopic(TOPIC, 1)
  const client = new RawClient(leader.endpoint)
  for (let n = 0; n < 70; n++) {
    const { status } = await client.send(TOPIC, [{ body: `m${n}`.padEnd(2 * MIB, '.') }])
    expect(status?.code).toBe(Code.OK)
  }
  client.close()
  await until('a segment is removed on every member', WAIT.timeout, async () => {
    return group.members.every((member) => member.log().includes('segments below the floor removed'))
  })
})

afterAll(async () => {
  await group.close()
})

async function follower(): Promise<Member> {
  return group.others(await group.healthy())[0] ?? expect.unreachable()
}

function remove(member: Member, ...paths: readonly string[]): void {
  for (const path of paths) rmSync(join(member.dataFolder, path), { recursive: true })
}

/** Starts the member once, so that LevelDB moves its log into a table file. */
async function restart(member: Member): Promise<void> {
  await member.signal('SIGTERM')
  member.start()
  await group.healthy()
}

/** Overwrites the start of each table file in place, as a disk would. */
function corrupt(member: Member, store: string): void {
  const folder = join(member.dataFolder, store)
  const names = readdirSync(folder).filter((name) => name.endsWith('.ldb'))
  expect(names).not.toEqual([])
  for (const name of names) {
    const path = join(folder, name)
    writeFileSync(
      path,
      readFileSync(path)
        .subarray(0, 64)
        .map((byte) => byte ^ 1),
      { flag: 'r+' },
    )
  }
}

/** Runs `act`, waits until all members have the same digest, and returns what the member logged meanwhile. */
async function loggedBy(member: Member, act: () => Promise<void>): Promise<string> {
  const before = member.log().length
  await act()
  await group.healthy()
  await group.sameDigest()
  return member.log().slice(before)
}

test('two members that lost their tables rebuild the digest of the third, and so do all three', async () => {
  for (const losing of [group.members.slice(1), group.members]) {
    await Promise.all(group.members.map((member) => member.signal('SIGKILL')))
    for (const member of losing) remove(member, 'tables', 'index')
    for (const member of group.members) member.start()
    const leader = await group.healthy()
    await group.sameDigest()
    for (const member of losing) expect(member.log()).toContain('tables are rebuilt from the log')
    expect(await leader.admin.hasTopic(TOPIC)).toBe(true)
  }
})

test('corrupt table files of the tables and of the index are rebuilt at the start', async () => {
  const member = await follower()
  await restart(member)
  const logged = await loggedBy(member, async () => {
    await member.signal('SIGTERM')
    corrupt(member, 'tables')
    corrupt(member, 'index')
    member.start()
  })
  expect(logged).toContain('tables are rebuilt from the log')
  expect(logged).toContain('rebuilding the message index')
})

test('a running member whose tables are deleted under it repairs itself in its process', async () => {
  const member = await follower()
  const logged = await loggedBy(member, async () => {
    remove(member, 'tables')
    const client = new RawClient(member.endpoint)
    // The member finds the damage at its next sync.
    await vi.waitUntil(async () => {
      await client.send(TOPIC, [{ body: 'more' }]).catch(() => undefined)
      return member.log().includes('"tables damaged"')
    }, WAIT)
    client.close()
  })
  expect(logged).toContain('tables are rebuilt from the log')
  expect(member.alive).toBe(true)
})

test('a member without tables and checkpoint takes the state of a peer and writes a checkpoint again', async () => {
  const member = await follower()
  const logged = await loggedBy(member, async () => {
    await member.signal('SIGTERM')
    remove(member, 'tables', 'log/checkpoint')
    member.start()
  })
  expect(logged).toContain('tables are rebuilt from the state of a peer')
  await until('there is a checkpoint', WAIT.timeout, async () =>
    existsSync(join(member.dataFolder, 'log/checkpoint')),
  )
})
