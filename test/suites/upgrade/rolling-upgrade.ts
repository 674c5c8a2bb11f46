/** The steps of a rolling upgrade. The last release is compiled from the git history, so a shallow clone cannot run them. */
import { expect, onTestFinished } from 'vitest'
import type { MemberStatus } from '../../../harness/clients/admin.ts'
import type { Member } from '../../../harness/member.ts'
import { LAST_RELEASE } from '../../../harness/releases.ts'
import { WAIT } from '../../../harness/wait.ts'
import { checkDigests } from '../../../jepsen-like/checkers/digests.ts'
import { NEWEST_LEVEL } from '../../../src/broker/machine/levels.ts'
import { AgingGroup } from '../integration/storage/aging-group.ts'

/** Clients that keep sending and consuming while members restart. */
export interface Traffic {
  /** Waits until more messages were both sent and consumed. */
  progress(): Promise<void>
  /** Stops the clients, and fails unless every acknowledged message has arrived. */
  finish(): Promise<void>
}

/** Three voters, which stop with the test. */
export async function startReleasedGroup(): Promise<AgingGroup> {
  const config = { transactions: { checkAfterMs: 2_000, checkIntervalMs: 2_000, checksMax: 1_000 } }
  const aging = await AgingGroup.start({ count: 3, release: LAST_RELEASE, config })
  onTestFinished(() => aging.close())
  return aging
}

/**
 * Upgrades one member at a time. Between two voters, an old and a new member lead in turn. Under each leader, `serve` runs,
 * and the digests are compared. A standby follows leaders of both versions with both versions.
 */
export async function rollUpgrade(aging: AgingGroup, serve: () => Promise<unknown>): Promise<void> {
  const [first, second, third, ...standbys] = aging.group.members as [Member, Member, Member, ...Member[]]
  const upgrade = async (member: Member): Promise<void> => {
    expect((await statusOf(member)).formatLevelKnown).toBe(LAST_RELEASE.level)
    await aging.upgrade(member)
    expect((await statusOf(member)).formatLevelKnown).toBe(NEWEST_LEVEL)
  }
  const serveUnder = async (leader: Member, level: number): Promise<void> => {
    await aging.lead(leader)
    await serve()
    await digestsAgree(aging)
    await levelBecomes(aging, level)
  }

  await serveUnder(third, LAST_RELEASE.level)
  await upgrade(first)
  await serveUnder(third, LAST_RELEASE.level)
  await serveUnder(first, LAST_RELEASE.level)
  for (const member of [...standbys, second]) await upgrade(member)
  await serveUnder(second, LAST_RELEASE.level)
  await serveUnder(third, LAST_RELEASE.level)
  // The last old member stops as the leader, and so hands over to a new one.
  await upgrade(third)
  await levelBecomes(aging, NEWEST_LEVEL)
  await serveUnder(third, NEWEST_LEVEL)
}

export async function levelBecomes(aging: AgingGroup, level: number): Promise<void> {
  const levels = async (): Promise<number[]> => (await statuses(aging)).map(({ formatLevel }) => formatLevel)
  await expect.poll(levels, WAIT).toEqual(aging.group.members.map(() => level))
}

/** All members report the same digest at one index that is not below what is committed now. */
export async function digestsAgree(aging: AgingGroup): Promise<void> {
  const committed = Math.max(...(await statuses(aging)).map(({ commitIndex }) => commitIndex))
  const members = aging.group.members.map(({ id }) => ({
    id,
    digests: [] as MemberStatus['digests'][number][],
  }))
  const verdict = async (): Promise<unknown> => {
    for (const [n, { digests }] of (await statuses(aging)).entries())
      members[n]?.digests.push(...digests.filter(({ index }) => index >= committed))
    return checkDigests(members).verdict
  }
  await expect.poll(verdict, WAIT).not.toBe('unknown')
  expect(checkDigests(members)).toMatchObject({ verdict: true, details: [] })
}

function statuses({ group }: AgingGroup): Promise<MemberStatus[]> {
  return Promise.all(group.members.map(statusOf))
}

async function statusOf({ admin }: Member): Promise<MemberStatus> {
  return (await admin.call('DescribeMember', {}, WAIT.timeout)) as MemberStatus
}
