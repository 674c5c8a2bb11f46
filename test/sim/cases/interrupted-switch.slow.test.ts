/** Cuts the link between two sites at every moment of a switch, and asks `status` at each site. */
import { expect, test } from 'vitest'
import { MemberChanges } from '../../../src/admin/member-changes.ts'
import { nodeId } from '../../../src/base/brand.ts'
import { encodeDetails } from '../../../src/dledger/membership/member-details.ts'
import { memberAddresses } from '../../../src/health/status/member/describe-member.ts'
import { siteSwitchState } from '../../../src/health/status/verdict/interrupted-switch.ts'
import { judgeGroup } from '../../../src/health/status/verdict/status-verdict.ts'
import { down, up } from '../../cli/made-up.ts'
import { QuietLogger } from '../../support/simulated/manual-clock.ts'
import { SimGroup, type SimMember } from '../../support/simulated/sim-group.ts'

const DELAY_MS = 25
const siteOf = ({ id }: SimMember): string => (id <= 3 ? 'east' : 'west')

async function twoSites(): Promise<{ group: SimGroup; leader: SimMember }> {
  const group = await SimGroup.start(3)
  const standbys = [await group.join(), await group.join(), await group.join()]
  const leader = await group.leader()
  const members = group.members.map((member) => ({
    id: member.id,
    peer: `h${member.id}:1`,
    client: `h${member.id}:2`,
    folderId: `folder-${member.id}`,
    goal: standbys.includes(member) ? ('standby' as const) : ('none' as const),
    replaces: 0 as const,
    site: siteOf(member),
  }))
  const details = encodeDetails({ highestId: nodeId(6), members })
  const [voters, learners] = [[1, 2, 3].map(nodeId), standbys.map(({ id }) => id)]
  void leader.server?.requests.changeMembers({ voters, learners, details })
  await group.until('the standbys follow', () => standbys.every(({ known }) => known.inLog.length === 6))
  await group.converge()
  group.linkDelayMs = DELAY_MS
  return { group, leader }
}

function switchToWest(group: SimGroup, leader: SimMember): Promise<unknown> {
  const changes = new MemberChanges({
    ownId: leader.id,
    log: leader.server,
    members: leader.known,
    shortageOf: async () => undefined,
    silentTicks: 20,
    clock: group.clock,
    logger: new QuietLogger(),
  })
  return changes.switchSite('west')
}

function cut(group: SimGroup, isCut: (one: SimMember, other: SimMember) => boolean): void {
  for (const one of group.members)
    for (const other of group.members)
      if (isCut(one, other)) group.cut.add(`${one.id}>${other.id}`).add(`${other.id}>${one.id}`)
}

/** What `status` tells the operator of a site: "leads", or the remedy. */
function remedyAt(site: string, group: SimGroup): string {
  const members = group.members.map((member) => {
    const { id, server, known } = member
    if (server === null || siteOf(member) !== site) return down(id)
    const { role, term, leader: leaderId, lastIndex, commitIndex } = server.status
    const listed = memberAddresses({ members: known })
    const peers = group.members
      .filter((other) => other !== member)
      .map((other) => ({
        id: other.id,
        connected: other.server !== null && siteOf(other) === site,
        refusal: '',
      }))
    const siteSwitch = siteSwitchState(known.logged, listed)
    return up(id, { role, term, leaderId, lastIndex, commitIndex, members: listed, peers, siteSwitch })
  })
  const { leaderId, findings } = judgeGroup({ group: 'broker-0', members })
  if (leaderId !== 0) return 'leads'
  return findings.findLast(({ code }) => code === 'no-leader' || code === 'switch-interrupted')?.remedy
}

type Fault = 'link' | 'link and leader' | 'link and a leader that its own site did not hear'

/** Returns what each site is told after the fault, which strikes `steps` message delays into the switch. */
async function interrupt(fault: Fault, steps: number): Promise<string> {
  const { group, leader } = await twoSites()
  const acknowledged: string[] = []
  const send = async (member: SimMember, text: string): Promise<void> => {
    void group.propose(member, text).then(() => acknowledged.push(text))
    await group.until(`"${text}" is acknowledged`, () => acknowledged.includes(text))
  }
  await send(leader, 'before')
  const acknowledgedIndex = leader.machine.appliedIndex
  await group.converge()
  if (fault === 'link and a leader that its own site did not hear')
    cut(group, (one, other) => one === leader && siteOf(other) === 'east')
  const cutLink = (): void => cut(group, (one, other) => siteOf(one) !== siteOf(other))
  if (steps === 0) cutLink()
  switchToWest(group, leader).catch(() => undefined)
  await group.run(Math.max(1, steps) * DELAY_MS)
  cutLink()
  if (fault !== 'link') group.crash(leader)
  await group.run(2_000)

  const [east, west] = [remedyAt('east', group), remedyAt('west', group)]
  for (const member of group.members) if (member.server?.leading) await send(member, `at ${siteOf(member)}`)
  if (east === 'fail-over-to-target') {
    for (const { server } of group.members.slice(3))
      expect(server?.status.lastIndex).toBeGreaterThanOrEqual(acknowledgedIndex)
  }

  group.cut.clear()
  if (leader.server === null) await group.startMember(leader)
  await group.run(1_500)
  await send(await group.leader(), 'after')
  await group.converge()
  for (const member of group.members) expect(member.failure).toBeNull()
  expect(group.members[5]?.machine.texts).toEqual(acknowledged)
  return `east: ${east}, west: ${west}`
}

const UNSEEN = 'east: leads, west: start-active-site'
const ABANDONED = 'east: leads, west: ask-former-site'
const STALLED_UNSEEN = 'east: fail-over-to-target, west: start-active-site'
const STALLED = 'east: fail-over-to-target, west: ask-former-site'
const FINISHED_UNSEEN = 'east: fail-over-to-target, west: leads'
const FINISHED = 'east: start-active-site, west: leads'

test.each<[Fault, string[]]>([
  ['link', [UNSEEN, ABANDONED, STALLED, FINISHED_UNSEEN, FINISHED]],
  ['link and leader', [UNSEEN, STALLED_UNSEEN, STALLED, FINISHED_UNSEEN, FINISHED]],
  ['link and a leader that its own site did not hear', [UNSEEN, ABANDONED]],
])('after the loss of the %s, one site leads or both are sent to the target', async (fault, expected) => {
  const outcomes: string[] = []
  for (let steps = 0; steps <= 7; steps++) outcomes.push(await interrupt(fault, steps))
  expect([...new Set(outcomes)]).toEqual(expected)
})

test('an abandoned switch reports that it had no effect, and releases the sends that waited', async () => {
  const { group, leader } = await twoSites()
  cut(group, (one, other) => siteOf(one) !== siteOf(other))
  const switched = switchToWest(group, leader).catch((error: unknown) => error)
  await group.run(DELAY_MS)
  const sent = group.propose(leader, 'held')
  await group.run(1_000)
  expect(await switched).toMatchObject({ outcome: 'none', message: expect.stringContaining('abandoned') })
  await sent
  expect(leader.known.activeIds).toEqual([1, 2, 3])
})
