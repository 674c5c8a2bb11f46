/** Disks that fill up under a member: a small file system in memory for each. */
import { beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import { RawClient } from '../../../../harness/clients/raw-client.ts'
import { Group } from '../../../../harness/group.ts'
import type { Member } from '../../../../harness/member.ts'
import { Code } from '../../../../src/rpc/generated/apache-enums.ts'
import { until } from '../../../../jepsen-like/workloads/official-client.ts'
import { cli } from '../programs.ts'
import { clear, fill, NO_SMALL_DISKS, SmallDisks } from '../../../../jepsen-like/cluster/small-disk.ts'

const MIB = 1024 * 1024
const WAIT_MS_MAX = 90_000
const BODY_BYTES = 10_000
const possible = test.runIf(NO_SMALL_DISKS === '')
if (NO_SMALL_DISKS !== '') console.warn(`the tests of full disks are left out: ${NO_SMALL_DISKS}`)

/** Returns the group, and a function that removes it with its disks. */
async function startOnSmallDisks(
  diskReserveBytes: number,
  diskBytes = 64 * MIB,
): Promise<[Group, () => Promise<void>]> {
  const disks = new SmallDisks(diskBytes)
  const group = await Group.start({
    dataFolder: (id) => disks.mount(`member-${id}`),
    config: { log: { diskReserveBytes, segmentBytes: 64 * MIB } },
  }).catch((error: unknown) => {
    disks.close()
    throw error
  })
  return [group, () => group.close().finally(() => disks.close())]
}

function bodyOf(name: string): string {
  return name.padEnd(BODY_BYTES, '.')
}

describe.runIf(NO_SMALL_DISKS === '')('with a reserve of 24 MiB', () => {
  let running: Group

  beforeAll(async () => {
    const [group, close] = await startOnSmallDisks(24 * MIB)
    running = group
    return close
  })

  beforeEach(() =>
    until('all members know that every disk has room', WAIT_MS_MAX, async () => {
      const states = [...(await running.states()).values()]
      return (
        states.length === 3 && !states.some(({ problems }) => /MiB left|nearly full/.test(problems.join()))
      )
    }),
  )

  test('a leader without its reserve hands over, and the group goes on to store and to deliver', async () => {
    const topic = 'leader'
    await running.createTopic(topic)
    const leader = await running.healthy()
    const client = new RawClient(running.others(leader)[0]?.endpoint ?? '')
    for (let n = 0; n < 50; n++) await client.send(topic, [{ body: bodyOf(`m${n}`) }])
    fill(leader.dataFolder, 12 * MIB)
    await until('another member leads', WAIT_MS_MAX, async () => {
      const leaderId = (await leader.admin.describeMember())?.leaderId ?? 0
      return leaderId !== 0 && leaderId !== leader.id
    })
    expect(await says(leader, 'the disk is nearly full')).toBe(true)
    expect((await client.send(topic, [{ body: bodyOf('after') }])).status?.code).toBe(Code.OK)
    expect(await client.drain(topic, 'g', 51)).toHaveLength(51)
    clear(leader.dataFolder)
    client.close()
    expect(running.members.every((member) => member.alive)).toBe(true)
    await running.sameDigest()
  })

  test('two followers that are nearly full stop the sends clearly, and one of them with room again is enough', async () => {
    const topic = 'majority'
    await running.createTopic(topic)
    const leader = await running.healthy()
    const [one, two] = running.others(leader) as [Member, Member]
    const client = new RawClient(leader.endpoint)
    for (let n = 0; n < 20; n++) await client.send(topic, [{ body: bodyOf(`m${n}`) }])
    for (const follower of [one, two]) fill(follower.dataFolder, 12 * MIB)
    await until('the leader knows', WAIT_MS_MAX, () => says(leader, 'sends are refused: no majority'))
    const { status } = await client.send(topic, [{ body: bodyOf('refused') }])
    expect(status?.code).toBe(Code.INTERNAL_SERVER_ERROR)
    expect(status?.message).toMatch(
      /no majority of the members has room: the disk of member \d has \d+ MiB left/,
    )
    expect(await says(one, 'sends are refused')).toBe(false)
    expect(await client.drain(topic, 'g', 20)).toHaveLength(20)
    clear(one.dataFolder)
    await until('sends are taken again', WAIT_MS_MAX, async () => {
      return (await client.send(topic, [{ body: bodyOf('again') }])).status?.code === Code.OK
    })
    clear(two.dataFolder)
    client.close()
    expect(running.members.every((member) => member.alive)).toBe(true)
    await running.sameDigest()
  })

  test('a follower at the end of its disk lives on without what is new, also after a restart, and gets it when there is room', async () => {
    const topic = 'follower'
    await running.createTopic(topic)
    const leader = await running.healthy()
    const full = running.others(leader)[0] as Member
    const client = new RawClient(leader.endpoint)
    fill(full.dataFolder, 5 * MIB)
    await until('the leader spares it', WAIT_MS_MAX, () =>
      says(leader, `member ${full.id} receives no log entries`),
    )
    const sendMany = async (name: string): Promise<void> => {
      for (let n = 0; n < 80; n++) {
        const { status } = await client.send(topic, [{ body: bodyOf(`${name}${n}`).repeat(10) }])
        expect(status?.code).toBe(Code.OK)
      }
    }
    await sendMany('a')
    expect(full.alive).toBe(true)
    await full.signal('SIGTERM')
    full.start()
    await until('it is back', WAIT_MS_MAX, () => says(full, 'the disk is nearly full'))
    await sendMany('b')
    await until('it is seen to lack that', WAIT_MS_MAX, async () => {
      const [behind, ahead] = [await full.admin.describeMember(), await leader.admin.describeMember()]
      // The restart has released the ballast, so the disk holds up to 136 of the 160 messages.
      return (behind?.commitIndex ?? Infinity) < (ahead?.commitIndex ?? 0) - 20
    })
    clear(full.dataFolder)
    await running.healthy()
    client.close()
    await running.sameDigest()
  })
})

possible('after one topic has filled all disks, a purge and a compaction bring sends back', async () => {
  const [running, close] = await startOnSmallDisks(64 * MIB, 256 * MIB)
  onTestFinished(close)
  const topic = 'quiet'
  await running.createTopic(topic)
  const leader = await running.healthy()
  const endpoints = running.members.map(({ endpoint }) => endpoint).join(',')
  const run = (...args: readonly string[]): ReturnType<typeof cli> => cli(...args, '--endpoints', endpoints)
  const client = new RawClient(leader.endpoint)
  await leader.admin.createTopic('noisy')
  await client.send(topic, [{ body: 'unread' }])
  for (let n = 0; n < 36; n++) await client.send('noisy', [{ body: String(n).padEnd(2 * MIB, '.') }])
  // The followers first, so that the leader has no successor.
  for (const member of running.others(leader)) fill(member.dataFolder, 32 * MIB)
  await until('the leader knows', WAIT_MS_MAX, () => says(leader, 'dledger-cli log compact'))
  fill(leader.dataFolder, 32 * MIB)
  await until('the leader has measured its disk', WAIT_MS_MAX, () => says(leader, 'the disk is nearly full'))

  const refused = await run('produce', topic, 'refused')
  expect(refused.text).toContain('MiB left and keeps 64 MiB')
  expect(refused.text).not.toContain('unknown')
  expect(await run('status')).toMatchObject({ code: 2, text: expect.stringContaining('REFUSING SENDS') })
  expect(await run('topic', 'purge', 'noisy')).toMatchObject({ code: 64 })
  expect((await run('topic', 'purge', 'noisy', '--yes')).text).toContain('Purged 36 messages')
  expect(await run('log', 'compact')).toMatchObject({
    code: 0,
    text: expect.stringMatching(/(Freed about 6\d.* on member \d.*\n?){3}/),
  })

  await running.healthy()
  await until('sends are taken again', WAIT_MS_MAX, async () => {
    return (await client.send(topic, [{ body: 'again' }])).status?.code === Code.OK
  })
  expect(await client.drain(topic, 'g', 2)).toHaveLength(2)
  expect((await run('topic', 'delete', 'noisy', '--yes')).text).toContain('log compact')
  client.close()
  await running.sameDigest()
})

async function says(member: Member, text: string): Promise<boolean> {
  return (await member.admin.describeMember())?.problems.some((one) => one.includes(text)) === true
}

possible(
  'a leader whose disk is full ends with a clear error, the others go on, nothing acknowledged is lost',
  async () => {
    const [running, close] = await startOnSmallDisks(0)
    onTestFinished(close)
    const topic = 'full'
    await running.createTopic(topic)
    const leader = await running.healthy()
    const client = new RawClient(running.others(leader)[0]?.endpoint ?? '')
    const acknowledged: string[] = []
    let next = 0
    const send = async (): Promise<void> => {
      const name = `m${next++}`
      const { status } = await client.send(topic, [{ body: bodyOf(name) }])
      if (status?.code === Code.OK) acknowledged.push(name)
    }
    for (let n = 0; n < 20; n++) await send()
    fill(leader.dataFolder, 0)
    await until('the leader ended', WAIT_MS_MAX, async () => {
      await Promise.all(Array.from({ length: 8 }, send))
      return !leader.alive
    })
    expect(leader.process?.exitCode).toBeGreaterThan(0)
    expect(leader.log()).toMatch(/ENOSPC: no space left on device/)
    const enough = acknowledged.length + 20
    await until('the others serve', WAIT_MS_MAX, async () => {
      await send()
      return acknowledged.length >= enough
    })
    leader.start()
    await until(
      'it runs on the full disk',
      WAIT_MS_MAX,
      async () => (await leader.admin.describeMember()) !== undefined,
    )
    clear(leader.dataFolder)
    await running.healthy()
    const names = (await client.drain(topic, 'g', acknowledged.length)).map((message) =>
      message.body.toString().replace(/\.+$/, ''),
    )
    expect(new Set(names).size).toBe(names.length)
    expect(acknowledged.filter((name) => !names.includes(name))).toEqual([])
    client.close()
    await running.sameDigest()
  },
)
