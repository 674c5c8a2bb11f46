/** What `status` says when the sites of a cluster disagree about which one is active. */
import { expect, test } from 'vitest'
import { BrokerError } from '../../../../src/base/errors.ts'
import { codeOf } from '../../../../src/cli/status/status-command.ts'
import { statusJson } from '../../../../src/cli/status/status-render.ts'
import { supersededReason } from '../../../../src/dledger/membership/cluster-lineage.ts'
import { statusReport } from '../../../../src/health/monitor/status-report.ts'
import { judgeCluster } from '../../../../src/health/status/cluster/cluster-verdict.ts'
import { gather } from '../../../../src/health/status/status-gather.ts'
import type { MemberStatus } from '../../../../src/rpc/generated/admin-types.ts'
import { state, reporting } from '../../../cli/made-up.ts'

const [OLDER, NEWER] = ['c1.r1-ffffffff', 'c1.r2-00000000']
const SITES = ['', 'east', 'west', 'east']

/** A member that lists `ids`, of which only `leaderId` votes. */
function member(id: number, leaderId: number, ids: number[], changes: Partial<MemberStatus>): MemberStatus {
  const members = ids.map((one) => ({
    id: one,
    clientEndpoint: `${changes.group ?? 'broker-0'}:${one}`,
    peerEndpoint: '',
    joining: false,
    replaces: 0,
    site: SITES[one],
    ...(one === leaderId ? { role: 'voter' } : { role: 'learner', standby: true }),
  }))
  const peers = ids.filter((one) => one !== id).map((one) => ({ id: one, connected: true, refusal: '' }))
  return state(id, { role: id === leaderId ? 'leader' : 'follower', leaderId, members, peers, ...changes })
}

async function factsOf(entries: string[], running: MemberStatus[], registered: MemberStatus[] = []) {
  return gather(entries, {
    async describeMember(address) {
      const found = running.find(({ group, id }) => address === `${group}:${id}`)
      if (found !== undefined) return found
      throw new BrokerError(address === 'namesrv:1' ? 'NOT_IMPLEMENTED' : 'CLOSED', 'no answer')
    },
    describeCluster: async () => registered,
  })
}

const east = member(1, 1, [1, 2], { clusterId: OLDER, term: 9 })
const west = member(2, 2, [1, 2], { clusterId: NEWER })
const fence = {
  role: 'refused',
  leaderId: 0,
  ...reporting({ code: 'superseded', text: supersededReason(NEWER, OLDER) }),
}

function expectOnlyReturn(advice: readonly string[]): void {
  expect(advice).toEqual([expect.stringContaining('site return conf')])
}

test.each([[['broker-0:1']], [['broker-0:2']], [['broker-0:1', 'broker-0:2']]])(
  'leaders of two epochs are one degraded group, asked at %j',
  async (entries) => {
    const facts = await factsOf(entries, [east, west])
    const groups = judgeCluster(facts)
    expect(groups).toMatchObject([{ clusterId: NEWER, verdict: 'degraded', leaderId: 2 }])
    expect(groups[0].findings).toContainEqual(
      expect.objectContaining({
        code: 'member-superseded',
        clusterId: OLDER,
        successorId: NEWER,
        isLeader: true,
      }),
    )
    expectOnlyReturn(groups[0].advice)
    expect(groups[0].findings.find(({ code }) => code === 'member-absent')?.remedy).toBe('return-site')
    expect(codeOf(groups)).toBe(1)
    expect(statusReport(facts, (status) => status).verdict).toBe('degraded')
  },
)

test('a superseded leader that only its own epoch lists is found', async () => {
  const running = [
    member(1, 3, [1, 3], { clusterId: OLDER, ...fence }),
    west,
    member(3, 3, [1, 3], { clusterId: OLDER }),
  ]
  const [group] = judgeCluster(await factsOf(['broker-0:2'], running))
  expect(group.reasons).toEqual([expect.stringMatching(/member 3 .* NOT fenced/)])
})

test('a superseded leader is reported although only a name server knows of its successor', async () => {
  const [group] = judgeCluster(await factsOf(['namesrv:1'], [east], [east, west]))
  expect(group.reasons).toContainEqual(expect.stringMatching(/member 1 .* NOT fenced/))
})

test('a fenced standby shows that its leader is superseded', async () => {
  const running = [
    member(1, 1, [1, 3], { clusterId: OLDER }),
    member(3, 1, [1, 3], { clusterId: OLDER, ...fence }),
  ]
  const [group] = judgeCluster(await factsOf(['broker-0:1'], running))
  expect(group).toMatchObject({ verdict: 'degraded' })
  expect(group.findings[0]).toMatchObject({ code: 'epoch-superseded', clusterId: OLDER, successorId: NEWER })
  expectOnlyReturn(group.advice)
})

test('a fenced site that cannot reach its successor is told only to return', async () => {
  const [group] = judgeCluster(await factsOf(['broker-0:1'], [{ ...east, ...fence }]))
  expect(group.verdict).toBe('no leader')
  expectOnlyReturn(group.advice)
})

test('a fenced site does not degrade its successor', async () => {
  const [group] = judgeCluster(await factsOf(['broker-0:1'], [{ ...east, ...fence }, west]))
  expect(group).toMatchObject({ clusterId: NEWER, verdict: 'healthy' })
  expectOnlyReturn(group.advice)
})

test.each([
  ['the site of most groups', [1, 2, 2], '', ['a west']],
  ['the first site by name, on a tie', [2, 1], '', ['a east']],
  ['the site whose standbys run', [1, 2, 2], 'a:2', ['b east', 'c east']],
  ['nowhere if they agree', [2, 2], '', []],
])('groups that are active at different sites are sent to %s', async (_, leaderIds, stopped, expected) => {
  const names = ['a', 'b', 'c'].slice(0, leaderIds.length)
  const brokerGroups = names.map((name) => ({
    name,
    clusterId: name,
    state: 'active',
    available: true,
    members: [1, 2].map((id) => ({ id, clientEndpoint: `${name}:${id}` })),
  }))
  const running = names
    .flatMap((group, at) =>
      [1, 2].map((id) => member(id, leaderIds[at], [1, 2], { group, clusterId: group, brokerGroups })),
    )
    .filter(({ group, id }) => `${group}:${id}` !== stopped)
  const advised = judgeCluster(await factsOf(['a:1'], running)).flatMap(({ group, advice }) =>
    advice.map((text) => `${group} ${/site switch --to (\w+)/.exec(text)?.[1]}`),
  )
  expect(advised).toEqual(expected)
})

test('a finding of "status --json" has its next step as data', async () => {
  const groups = judgeCluster(await factsOf(['broker-0:1'], [east, west]))
  const [{ findings }] = JSON.parse(JSON.stringify(statusJson(groups))).groups
  const step = { type: 'run', program: 'dledger-cli', command: 'site return', operands: ['conf'], flags: {} }
  expect(findings.map(({ next }) => next)).toContainEqual({
    code: 'site-superseded',
    options: [{ steps: [step] }],
  })
})
