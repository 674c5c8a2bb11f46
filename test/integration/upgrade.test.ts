/**
 * A rolling upgrade from each released commit to this build while the official Node client sends and consumes every kind
 * of message. The released builds are compiled from the git history, so a shallow clone cannot run this test.
 */
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { Group } from '../../harness/group.ts'
import type { Member } from '../../harness/member.ts'
import { PROGRAM, programOf, projectFolder } from '../../harness/processes.ts'
import { FIRST_RELEASE, LAST_RELEASE, RELEASES } from '../../harness/releases.ts'
import { eventually } from '../../harness/wait.ts'
import { releaseBuild, withOlder } from '../../jepsen-like/builds/build.ts'
import { checkDigests } from '../../jepsen-like/checkers/digests.ts'
import { transferTo } from '../../jepsen-like/clients/admin.ts'
import { History } from '../../jepsen-like/history.ts'
import { commandOf, type RunOptions } from '../../jepsen-like/options.ts'
import { OFFICIAL_WORKLOADS } from '../../jepsen-like/workloads/official.ts'
import { until } from '../../jepsen-like/workloads/official-client.ts'
import { NEWEST_LEVEL } from '../../src/broker/machine/levels.ts'
import type { AdminCalls } from '../../src/rpc/generated/admin-types.ts'
import { MessagingClient } from '../../src/client/messaging.ts'
import { cli } from './programs.ts'

const SENDS_PER_SECOND = 100
/** The other kinds use a tenth of their rate, and normal messages need no more than they. */
const NORMAL_SENDS_PER_SECOND = 20
/** Messages of each kind that are sent, and that are consumed, in each step of the upgrade. */
const MESSAGES_PER_STEP = 8
const WAIT_MS_MAX = 120_000
const TEST_MS_MAX = 600_000
const INCOMPLETE = /^not everything acknowledged was received/

type Status = AdminCalls['DescribeMember']['response']

let cluster: Group

test('the chaos runs upgrade from the last release by default', () => {
  const { options } = commandOf([]) as { options: RunOptions }
  expect(withOlder(options, projectFolder()).upgradeFrom).toBe(LAST_RELEASE.commit)
})

test.for(RELEASES)(
  'the official client loses nothing in a rolling upgrade from level $level, and mixed members agree',
  { timeout: TEST_MS_MAX },
  async ({ commit, level: releasedLevel }, { onTestFinished }) => {
    cluster = await Group.start({
      config: { transactions: { checkAfterMs: 2_000, checkIntervalMs: 2_000, checksMax: 1_000 } },
      program: programOf(releaseBuild(commit)),
    })
    onTestFinished(() => cluster.close())
    const [first, second, third] = cluster.members as [Member, Member, Member]
    await levelBecomes(releasedLevel)
    const clients = await Promise.all(
      OFFICIAL_WORKLOADS.map(async ({ name, start }) => {
        const history = new History(() => performance.now())
        const rate = name === 'official' ? NORMAL_SENDS_PER_SECOND : SENDS_PER_SECOND
        const run = await start({ addresses: cluster.endpoints, history, rate })
        return { name, history, run }
      }),
    )
    const serveUnder = async (leader: Member, level: number): Promise<void> => {
      await lead(leader)
      await Promise.all(clients.map(({ name, history }) => progress(name, history)))
      await digestsAgree()
      expect((await statuses()).map(({ formatLevel }) => formatLevel)).toEqual([level, level, level])
    }

    await serveUnder(third, releasedLevel)
    for (const member of [first, second]) {
      await upgrade(member, releasedLevel)
      await serveUnder(third, releasedLevel)
      await serveUnder(member, releasedLevel)
    }
    await upgrade(third, releasedLevel)
    await levelBecomes(NEWEST_LEVEL)
    await serveUnder(third, NEWEST_LEVEL)

    await Promise.all(clients.map(({ run }) => run.stopSending()))
    await Promise.all(clients.map(({ run }) => run.drain()))
    await Promise.all(clients.map(({ run }) => run.end()))
    for (const { name, history, run } of clients) {
      // Judged as on a busy machine, where lateness is no violation. An incomplete drain is one here.
      const violations = run
        .judge(history.events, true)
        .flatMap(({ verdict, details }) =>
          details.filter((detail) => verdict === false || INCOMPLETE.test(detail)),
        )
      expect(violations, name).toEqual([])
    }
    await digestsAgree()
  },
)

test('a backup of a running member of the first release says so when it lacks the log tail', async () => {
  const released = programOf(releaseBuild(FIRST_RELEASE.commit))
  const old = await Group.start({ program: released })
  try {
    const leader = await old.healthy()
    const file = join(old.folder, 'old.dls')
    await cli('topic', 'create', 't', '-e', leader.endpoint)
    expect((await cli('snapshot', 'save', file, '-e', leader.endpoint)).text).toMatch(/holds everything/)
    // An entry that cannot commit stands for the tail that a restarted member has not applied yet.
    const client = new MessagingClient([leader.endpoint], undefined, 1_000)
    await eventually(() => client.send('t', [{ body: Buffer.from('committed') }]), WAIT_MS_MAX)
    for (const member of old.others(leader)) await member.signal('SIGKILL')
    await expect(client.send('t', [{ body: Buffer.from('tail') }])).rejects.toThrow()
    await client.close()
    const { text } = await cli('snapshot', 'save', file, '-e', leader.endpoint)
    expect(text).toMatch(/omits its log tail/)
    expect(text).not.toMatch(/holds everything/)
  } finally {
    await old.close()
  }
})

/** Stops the member as a service manager does, and starts this build on its data. */
async function upgrade(member: Member, releasedLevel: number): Promise<void> {
  expect((await statusOf(member)).formatLevelKnown).toBe(releasedLevel)
  await member.signal('SIGTERM')
  expect(member.process?.exitCode).toBe(0)
  member.program = PROGRAM
  member.start()
  await cluster.healthy()
  expect((await statusOf(member)).formatLevelKnown).toBe(NEWEST_LEVEL)
}

async function lead(member: Member): Promise<void> {
  await until(`member ${member.id} leads`, WAIT_MS_MAX, async () => {
    const leader = await cluster.healthy()
    // A transfer can time out on a busy machine, and is then requested again.
    if (leader !== member) await transferTo(leader.endpoint, member.id).catch(() => undefined)
    return leader === member
  })
}

async function levelBecomes(level: number): Promise<void> {
  await until(`all members use level ${level}`, WAIT_MS_MAX, async () =>
    (await statuses()).every(({ formatLevel }) => formatLevel === level),
  )
}

/** Waits until more messages were both sent and consumed. */
async function progress(name: string, history: History): Promise<void> {
  const start = history.events.length
  await until(`${name} sends and consumes`, WAIT_MS_MAX, () => {
    const { events } = history
    const succeeded = events.slice(start).flatMap((event) => {
      const invoked = event.t === 'ok' ? events[event.ref] : undefined
      return invoked?.t === 'invoke' ? [invoked.v.f] : []
    })
    const sent = succeeded.filter((f) => f === 'send' || f === 'half').length
    return Math.min(sent, succeeded.filter((f) => f === 'ack').length) >= MESSAGES_PER_STEP
  })
}

/** All members report the same digest at one index that is not below what is committed now. */
async function digestsAgree(): Promise<void> {
  const committed = Math.max(...(await statuses()).map(({ commitIndex }) => commitIndex))
  const members = cluster.members.map(({ id }) => ({ id, digests: [] as Status['digests'][number][] }))
  await until('all members report a digest at one index', WAIT_MS_MAX, async () => {
    for (const [n, { digests }] of (await statuses()).entries()) {
      members[n]?.digests.push(...digests.filter(({ index }) => index >= committed))
    }
    return checkDigests(members).verdict !== 'unknown'
  })
  expect(checkDigests(members)).toMatchObject({ verdict: true, details: [] })
}

function statuses(): Promise<Status[]> {
  return Promise.all(cluster.members.map(statusOf))
}

async function statusOf({ admin }: Member): Promise<Status> {
  return (await admin.call('DescribeMember', {}, WAIT_MS_MAX)) as Status
}
