/** What `status` says about joined broker groups, from discovery to the verdict. */
import { expect, test } from 'vitest'
import { driftOnly } from '../../../../src/health/monitor/catalog-drift.ts'
import { judgeCluster } from '../../../../src/health/status/cluster/cluster-verdict.ts'
import { digestOfGroups } from '../../../../src/health/status/cluster/describe-cluster.ts'
import { withoutRemoved } from '../../../../src/health/status/cluster/removed-groups.ts'
import type { GroupVerdict } from '../../../../src/health/status/status-facts.ts'
import { gather } from '../../../../src/health/status/status-gather.ts'
import { visibleStatus } from '../../../../src/health/status/member/status-visibility.ts'
import { BrokerError } from '../../../../src/base/errors.ts'
import { rejoinReasonOf } from '../../../../src/broker/groups/directory-watch.ts'
import { clusterMembers } from '../../../../src/ops/clients/member-discovery.ts'
import type {
  CatalogSummary,
  MemberStatus,
  RecordedGroup,
  TopicPlacementSummary,
} from '../../../../src/rpc/generated/admin-types.ts'
import type { BrokerGroup } from '../../../../src/rpc/generated/namesrv-types.ts'
import { peersOf, state, reporting } from '../../../cli/made-up.ts'

const NAME_SERVER = 'namesrv:1'

function record(name: string, changes: Partial<RecordedGroup> = {}): RecordedGroup {
  const members = [{ id: 1, clientEndpoint: `${name}:1` }]
  return { name, clusterId: `id-${name}`, state: 'active', members, available: true, ...changes }
}

const [a, b, c] = [record('a'), record('b'), record('c')]
const draining = record('b', { state: 'draining' })

/** The only member of a group, at `NAME:1`. */
function member(
  group: string,
  brokerGroups: readonly RecordedGroup[],
  catalog: Partial<CatalogSummary> = {},
): MemberStatus {
  return state(1, {
    group,
    clusterId: `id-${group}`,
    members: state(1)
      .members.slice(0, 1)
      .map((one) => ({ ...one, clientEndpoint: `${group}:1` })),
    peers: [],
    brokerGroups,
    catalog: { topics: [], consumerGroups: [], usersDigest: '', ...catalog },
  })
}

function registered(group: string, directory: readonly RecordedGroup[]): BrokerGroup {
  const liveness = [{ memberId: 1, silentMs: 0, version: '' }]
  const listed = { ...member(group, directory), liveness, topicCount: 0, cluster: 'default' }
  return directory.length === 0 ? listed : { ...listed, directoryDigest: digestOfGroups(directory) }
}

function topic(changes: Partial<TopicPlacementSummary> = {}): Partial<CatalogSummary> {
  return {
    topics: [
      { name: 't', messageType: 2, placementEpoch: 1, placement: ['a', 'b'], nextPlacement: [], ...changes },
    ],
  }
}

async function status(
  entry: string,
  running: readonly MemberStatus[],
  groups: readonly BrokerGroup[] = [],
): Promise<GroupVerdict[]> {
  const facts = await gather([entry], {
    describeMember(address) {
      const found = running.find(({ group }) => address === `${group}:1`)
      if (found !== undefined) return Promise.resolve(found)
      return Promise.reject(
        new BrokerError(address === NAME_SERVER ? 'NOT_IMPLEMENTED' : 'CLOSED', 'no answer'),
      )
    },
    describeCluster: () => Promise.resolve(groups),
  })
  return judgeCluster(facts)
}

function verdicts(groups: readonly GroupVerdict[]): string[] {
  return groups.map(({ group, verdict }) => `${group} ${verdict}`)
}

test('one member leads to all groups of its cluster', async () => {
  const groups = await status('b:1', [member('a', [a, b], topic()), member('b', [a, b], topic())])
  expect(verdicts(groups)).toEqual(['a healthy', 'b healthy'])
})

test('a group that lacks a forward of one of its topics is degraded, unless its version reports none', async () => {
  const forwarding = member('a', [a, b], topic({ forwards: { topics: ['u'] } }))
  const groups = await status('a:1', [forwarding, member('b', [a, b], topic({ forwards: { topics: [] } }))])
  expect(verdicts(groups)).toEqual(['a healthy', 'b degraded'])
  expect(groups[1]?.advice).toEqual([expect.stringContaining('cluster sync')])
  expect(verdicts(await status('a:1', [forwarding, member('b', [a, b], topic())]))).toEqual([
    'a healthy',
    'b healthy',
  ])
})

test('the console keeps a topic whose forwards differ, and a caller sees only the targets that it may list', () => {
  const catalogOf = (group: string, topics: string[]) => ({
    group,
    topics: topic({ forwards: { topics } }).topics ?? [],
    consumerGroups: [],
  })
  expect(driftOnly([catalogOf('a', ['u']), catalogOf('b', ['u'])])).toMatchObject([
    { topics: [] },
    { topics: [] },
  ])
  expect(driftOnly([catalogOf('a', ['u']), catalogOf('b', [])])).toMatchObject([
    { topics: [{ name: 't' }] },
    { topics: [{ name: 't' }] },
  ])
  const caller = {
    seesTopic: (name: string) => name !== 'hidden',
    seesGroup: () => true,
    seesEveryTopic: false,
  }
  const { catalog } = visibleStatus(member('a', [a], catalogOf('a', ['hidden', 'u'])), caller)
  expect(catalog?.topics[0]?.forwards).toEqual({ topics: ['u'] })
})

test('a recorded group that runs under another cluster id is reported with the command that rejoins it', async () => {
  const running = [member('a', [a, b]), { ...member('b', []), clusterId: 'restored' }]
  for (const entry of ['a:1', NAME_SERVER]) {
    const groups = await status(entry, running, [
      registered('a', [a, b]),
      { ...registered('b', []), clusterId: 'restored' },
    ])
    const faulty = groups.filter(({ verdict }) => verdict !== 'healthy')
    expect(faulty.flatMap(({ advice }) => advice)).toContainEqual(expect.stringContaining('cluster join'))
  }
})

test('a restored group at new addresses is listed once, and only the rejoin is advised', async () => {
  const former = record('b', { members: [{ id: 1, clientEndpoint: 'gone:1' }] })
  const restored = {
    ...member('b', [a, former], { usersDigest: 'old' }),
    clusterId: 'restored',
    ...reporting({ code: 'rejoin-pending', text: rejoinReasonOf('b') }),
  }
  const groups = await status('b:1', [member('a', [a, former], topic()), restored])
  expect(verdicts(groups)).toEqual(['a degraded', 'b degraded'])
  expect(groups.map(({ reasons, warnings }) => [...reasons, ...warnings])).toEqual([
    [expect.stringContaining('it now has "restored"')],
    [expect.stringContaining('was restored or recovered')],
  ])
  for (const { advice } of groups) expect(advice).toEqual([expect.stringContaining('#restored-group')])
})

test('the former addresses of a group that has rejoined elsewhere get no verdict', async () => {
  const former = { ...registered('gone', [a, b]), group: 'b' }
  const running = [member('a', [a, b]), member('b', [a, b])]
  const groups = await status(NAME_SERVER, running, [
    registered('a', [a, b]),
    registered('b', [a, b]),
    former,
  ])
  expect(verdicts(groups)).toEqual(['a healthy', 'b healthy'])
})

test('a dead group is reported after its registration has expired, and its links are not blamed', async () => {
  const groups = await status(
    NAME_SERVER,
    [member('a', [a, { ...b, available: false }])],
    [registered('a', [a, b])],
  )
  expect(verdicts(groups)).toEqual(['a healthy', 'b unreachable'])
  expect(groups[1]?.advice.join()).toContain('cluster remove b --force')
})

test('a draining group is a warning', async () => {
  const groups = await status('a:1', [member('a', [a, draining]), member('b', [a, draining])])
  expect(groups[1]).toMatchObject({ verdict: 'healthy', state: 'draining' })
  expect(groups[1]?.warnings.join()).toContain('the group is draining')
})

test('a group that cannot reach a live one is degraded', async () => {
  const groups = await status('a:1', [member('a', [a, { ...b, available: false }]), member('b', [a, b])])
  expect(verdicts(groups)).toEqual(['a degraded', 'b healthy'])
  expect(groups[0]?.reasons).toEqual(['member 1 cannot reach group b, which has a leader'])
})

test.each([
  ['which does not record it', member('b', [])],
  ['active here and draining in group b', member('b', [a, draining], topic())],
  ['is placed on group b, which does not have it', member('b', [a, b])],
  ['another message type in group b', member('b', [a, b], topic({ messageType: 1 }))],
  ['(epoch 2) in group b', member('b', [a, b], topic({ placementEpoch: 2 }))],
  ['is changing from a, b to a', member('b', [a, b], topic({ nextPlacement: ['a'] }))],
])('drift degrades the cluster: %s', async (reason, other) => {
  const groups = await status('a:1', [member('a', [a, b], topic()), other])
  const degraded = groups.filter(({ verdict }) => verdict === 'degraded')
  expect(degraded.flatMap(({ reasons }) => reasons).join()).toContain(reason)
})

test('a former topic that a rejoin has kept is a warning with the command that deletes it', async () => {
  const former = member('b', [a, b], topic({ messageType: 1, isReadOnly: true }))
  const groups = await status('a:1', [member('a', [a, b], topic()), former])
  expect(verdicts(groups)).toEqual(['a healthy', 'b healthy'])
  expect(groups.map(({ warnings }) => warnings)).toEqual([[], [expect.stringContaining('a former topic')]])
})

test('copies of different types that are all read-only leave the groups healthy', async () => {
  const former = member('b', [a, b], topic({ messageType: 1, isReadOnly: true }))
  const groups = await status('a:1', [member('a', [a, b], topic({ isReadOnly: true })), former])
  expect(verdicts(groups)).toEqual(['a healthy', 'b healthy'])
  expect(groups.map(({ warnings }) => warnings.join())).toEqual([
    expect.stringContaining('another message type in group b'),
    expect.stringContaining('another message type in group a'),
  ])
})

test('different users and consumer group settings are warnings, and long lists are cut', async () => {
  const catalog = (digest: string): Partial<CatalogSummary> => ({
    usersDigest: digest,
    consumerGroups: Array.from({ length: 7 }, (_, n) => ({ name: `g${n}`, digest })),
  })
  const groups = await status('a:1', [member('a', [a, b], catalog('x')), member('b', [a, b], catalog('y'))])
  expect(verdicts(groups)).toEqual(['a healthy', 'b healthy'])
  expect(groups[0]?.warnings.slice(-3)).toEqual([
    'consumer group "g4" has different settings in group b',
    'and 2 more differences of this kind',
    'users or policies differ from those of group b',
  ])
})

test('removed groups that are still registered count neither for status nor for -n', async () => {
  const groups = [registered('a', [a]), registered('b', [a, b]), registered('c', [a, b, c])]
  expect(verdicts(await status(NAME_SERVER, [member('a', [a])], groups))).toEqual(['a healthy'])
  expect(clusterMembers(groups)).toEqual(['a:1'])
})

test('separate groups and other clusters at a name server are not taken for removed', () => {
  for (const groups of [
    [registered('a', [a]), registered('b', [])],
    [registered('a', [a]), registered('b', [b, c])],
  ]) {
    expect(withoutRemoved(groups)).toEqual(groups)
    expect(clusterMembers(groups)).toBeUndefined()
  }
})

test('a removed group that still runs is only a warning', async () => {
  const groups = await status('b:1', [member('a', [a]), member('b', [{ ...a, available: false }, draining])])
  expect(verdicts(groups)).toEqual(['a healthy'])
  expect(groups[0]?.warnings).toContain('group b was removed from the cluster and still runs')
})

test('an unfinished removal is drift', async () => {
  const before = [a, draining, c]
  const groups = await status('a:1', [member('a', before), member('b', before), member('c', [a, c])])
  expect(verdicts(groups)).toEqual(['a healthy', 'b degraded', 'c degraded'])
})

test('after a restore that one host has missed, no advice stops the restored members', async () => {
  const clusterIdOf = (id: number): string => (id === 3 ? 'old' : 'restored')
  const members = [1, 2, 3].map((id) =>
    state(id, {
      clusterId: clusterIdOf(id),
      ...(id === 3 ? { role: 'follower', leaderId: 0, ...peersOf(id, []) } : peersOf(id, [3 - id])),
    }),
  )
  const endpoints = members[0].members.map(({ clientEndpoint }) => clientEndpoint)
  const facts = await gather(endpoints, {
    describeMember: async (address) => members[endpoints.indexOf(address)],
  })
  const remedies = judgeCluster(facts).map(({ clusterId, findings }) => [
    clusterId,
    findings.flatMap((finding) => (finding.code === 'member-absent' ? finding.remedy : [])),
  ])
  expect(Object.fromEntries(remedies)).toEqual({
    restored: ['set-occupant-aside'],
    old: ['keep-occupant', 'keep-occupant'],
  })
})
