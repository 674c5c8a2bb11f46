/** What the judge of `status` makes of made-up facts. */
import { readFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import type { GroupVerdict, MemberFacts } from '../../../../src/health/status/status-facts.ts'
import { LAG_ENTRIES_MAX, worstOf } from '../../../../src/health/status/status-facts.ts'
import { judgeGroup } from '../../../../src/health/status/verdict/status-verdict.ts'
import { SILENT_MS_MAX } from '../../../../src/health/status/verdict/status-quorum.ts'
import { supersededReason } from '../../../../src/dledger/membership/cluster-lineage.ts'
import { down, peersOf, up, reporting } from '../../../cli/made-up.ts'

function judge(...members: readonly MemberFacts[]): GroupVerdict {
  return judgeGroup({ group: 'broker-0', members })
}

function damaged(id: number): MemberFacts {
  return up(id, { digests: [{ index: 2_060, digest: 'ffff000000000003' }] })
}

describe('healthy', () => {
  test('three members that agree are healthy and one of them may fail', () => {
    const verdict = judge(up(1), up(2), up(3))
    expect(verdict).toMatchObject({ verdict: 'healthy', reasons: [], advice: [], leaderId: 1, term: 2 })
    expect(verdict.summary).toBe('3 of 3 members answer, 1 more may fail, member 1 leads in term 2')
  })

  test('a member without its disk reserve is not one that may be relied on', () => {
    expect(judge(up(1), up(2, { diskFreeBytes: 99, diskReserveBytes: 100 }), up(3)).margin).toBe(0)
    expect(judge(up(1), up(2, { diskFreeBytes: 100, diskReserveBytes: 100 }), up(3)).margin).toBe(1)
  })

  test('a group that refuses every send is worse than degraded', () => {
    const full = { diskFreeBytes: 99, diskReserveBytes: 100, problems: ['the disk is nearly full'] }
    expect(judge(up(1), up(2, full), up(3)).verdict).toBe('degraded')
    expect(judge(up(1), up(2, full), up(3, full)).verdict).toBe('refusing sends')
    expect(judge(up(1, full), up(2), up(3)).verdict).toBe('refusing sends')
    expect(judge(up(1, { sendRefusal: 'no memory' }), up(2), up(3)).verdict).toBe('refusing sends')
  })

  test('the remedy for full disks is advice, and not a cause', () => {
    const full = reporting(
      { code: 'disk-refuses-sends', text: 'sends are refused' },
      { code: 'disk-remedy', text: 'to free disk space: purge' },
    )
    const { reasons, advice } = judge(up(1, full), up(2), up(3))
    expect(reasons).toEqual([expect.stringContaining('sends are refused')])
    expect(advice[0]).toBe('to free disk space: purge')
  })

  test('a learner counts for nothing that has to do with votes', () => {
    const members = [1, 2, 3, 4].map((id) => {
      const role = id === 4 ? 'learner' : 'voter'
      return { id, clientEndpoint: '', peerEndpoint: '', role, joining: false, replaces: 0 }
    })
    const peers = [2, 3, 4].map((id) => ({ id, connected: true, refusal: '' }))
    const four = judge(up(1, { members, peers }), up(2, { members }), up(3, { members }), up(4, { members }))
    expect(four.summary).toBe('4 of 4 members answer, 1 more may fail, member 1 leads in term 2')
    const two = judge(
      up(1, { members, ...peersOf(1, [2]) }),
      up(2, { members, ...peersOf(2, [1]) }),
      down(3),
      down(4),
    )
    expect(two.verdict).toBe('degraded')
    expect(two.summary).toBe('2 of 4 members answer, 0 more may fail, member 1 leads in term 2')
  })

  test.each([
    'the group uses formats of level 4 and could use 5: run the newer version of the program on member 2, 3 too',
    'old entries of ledgers keep segments of the log that retention would let go, until all members run a version of the program that moves them up',
  ])('an unfinished upgrade is a warning, so that a rolling upgrade can wait for health: %s', (problem) => {
    const leader = up(1, reporting({ code: 'upgrade-pending', text: problem }))
    expect(judge(leader, up(2), up(3))).toMatchObject({
      verdict: 'healthy',
      reasons: [],
      warnings: [`member 1 (127.0.0.1:8081): ${problem}`],
      advice: [expect.stringContaining('docs/operating/upgrade.md')],
    })
    expect(judge(leader, up(2), down(3)).verdict).toBe('degraded')
  })

  test('a single member that leads is healthy', () => {
    expect(judge(up(1, { peers: [] })).verdict).toBe('healthy')
  })

  test('a small lag and digests at different indexes are healthy', () => {
    const behind = up(2, { appliedIndex: 2_055, digests: [{ index: 2_055, digest: 'bbbb' }] })
    expect(judge(up(1), behind, up(3)).verdict).toBe('healthy')
  })
})

describe('degraded', () => {
  test.each<[string, readonly MemberFacts[], RegExp]>([
    [
      'a dead member',
      [up(1), up(2), down(3)],
      /member 3 \(127\.0\.0\.1:8083\) does not answer: connection refused/,
    ],
    [
      'a member with a problem',
      [up(1), up(2, { problems: ['the disk is full'] }), up(3)],
      /member 2 .*the disk is full/,
    ],
    [
      'a member far behind',
      [up(1), up(2), up(3, { appliedIndex: 2_060 - LAG_ENTRIES_MAX - 1 })],
      /member 3 .* 1001 entries behind/,
    ],
    [
      'a member without a leader',
      [up(1), up(2), up(3, { leaderId: 0, role: 'candidate' })],
      /member 3 .* knows no leader/,
    ],
    [
      'a follower that its leader does not hear',
      [
        up(1, {
          peers: [
            { id: 2, connected: true, refusal: '' },
            { id: 3, connected: true, refusal: '', silentMs: 9_000 },
          ],
        }),
        up(2),
        up(3),
      ],
      /member 3 .* the leader has no recent response from it/,
    ],
    ['a refused member', [up(1), up(2), up(3, { role: 'refused' })], /member 3 .* is refused/],
    [
      'a leader that only its followers reach',
      [down(1, 'no answer'), up(2), up(3)],
      /member 1 .* does not answer/,
    ],
    [
      'different digests',
      [up(1), damaged(2), up(3)],
      /state of member 2 .* differs from the majority at index 2060/,
    ],
    [
      'two members that differ',
      [up(1), damaged(2), down(3)],
      /member 1 .* and member 2 .* no majority tells/,
    ],
  ])('%s makes the group degraded and is named', (_, members, reason) => {
    const verdict = judge(...members)
    expect(verdict.verdict).toBe('degraded')
    expect(verdict.reasons).toContainEqual(expect.stringMatching(reason))
  })

  test('only the member whose digest differs from the majority is blamed', () => {
    const reasons = judge(up(1), up(2), damaged(3)).reasons
    expect(reasons).toHaveLength(1)
    expect(reasons[0]).toContain('member 3')
  })

  test('a refused connection between peers is told once in the words of the member', () => {
    const refusal = { id: 3, connected: false, refusal: 'its folder was replaced' }
    const verdict = judge(
      up(1),
      up(2, { peers: [{ ...refusal, id: 1, connected: true, refusal: '' }, refusal] }),
      up(3),
    )
    expect(verdict.reasons).toEqual(['member 2 (127.0.0.1:8082) and member 3: its folder was replaced'])
  })

  test('what a refused member says itself is not told again by each of the others', () => {
    const refusal = 'Member 3 comes with another folder'
    const others = (id: number) => ({
      peers: [
        { id, connected: true, refusal: '' },
        { id: 3, connected: false, refusal },
      ],
    })
    const verdict = judge(up(1, others(2)), up(2, others(1)), up(3, { role: 'refused', problems: [refusal] }))
    expect(verdict.reasons).toEqual([`member 3 (127.0.0.1:8083): ${refusal}`])
  })
})

describe('margin', () => {
  /** The leader, with `third` as its view of member 3. */
  function leader(third: object): MemberFacts {
    const peer = { connected: true, refusal: '', matchIndex: 2_060, silentMs: 50 }
    return up(1, {
      peers: [
        { ...peer, id: 2 },
        { ...peer, id: 3, ...third },
      ],
    })
  }
  const logCondition = {
    inDoubt: true,
    damagedRecords: 0,
    repairedRecords: 0,
    openRecords: 0,
    scrubPasses: 0,
    scrubbedBytes: 0,
  }

  test.each<[string, readonly MemberFacts[], number]>([
    ['only the CLI cannot reach a follower', [leader({}), up(2), down(3)], 1],
    ['only the CLI cannot reach the leader', [down(1), up(2), up(3)], 1],
    ['only the CLI cannot reach both followers', [leader({}), down(2), down(3)], 1],
    ['the leader has no connection to a follower', [leader({ connected: false }), up(2), up(3)], 0],
    ['a follower has no connection to the leader', [leader({}), up(2), up(3, peersOf(3, [2]))], 0],
    ['a connected follower is silent', [leader({ silentMs: SILENT_MS_MAX + 1 }), up(2), up(3)], 0],
    ['a follower lacks much of the log', [leader({ matchIndex: 10 }), up(2), up(3)], 0],
    ['a follower is refused, in a later term', [leader({}), up(2), up(3, { role: 'refused', term: 9 })], 0],
    ['a vote is in doubt', [leader({}), up(2), up(3, { logCondition, problems: ['in doubt'] })], 0],
  ])('when %s', (_, members, margin) => {
    const verdict = judge(...members)
    expect(verdict).toMatchObject({ verdict: 'degraded', leaderId: 1, margin })
    expect(verdict.summary).toContain(`${margin} more may fail`)
  })

  test('five voters with a broken link survive one failure, not two', () => {
    const ids = [1, 2, 3, 4, 5]
    const group = (isCut: (a: number, b: number) => boolean): MemberFacts[] =>
      ids.map((id) =>
        up(id, {
          peers: ids.filter((n) => n !== id).map((n) => ({ id: n, connected: !isCut(id, n), refusal: '' })),
        }),
      )
    expect(judge(...group(() => false)).margin).toBe(2)
    expect(judge(...group((a, b) => a === 5 && b !== 1)).margin).toBe(1)
  })

  test('a member that only the CLI cannot reach is neither to be started nor replaced', () => {
    expect(judge(leader({}), up(2), down(3)).advice).toEqual([
      expect.stringMatching(/^check the network from this host/),
    ])
  })
})

describe('peer links', () => {
  test('each side of a partition is named with the addresses that it cannot reach', () => {
    const split = up(3, { role: 'preCandidate', leaderId: 0, ...peersOf(3, []) })
    expect(judge(up(1, peersOf(1, [2])), up(2, peersOf(2, [1])), split).reasons).toEqual([
      'member 1 cannot reach member 3 at 127.0.0.1:40913',
      'member 2 cannot reach member 3 at 127.0.0.1:40913',
      'member 3 cannot reach member 1 at 127.0.0.1:40911 or member 2 at 127.0.0.1:40912',
    ])
  })

  test('a firewall that blocks connections in one direction is reported in that direction', () => {
    expect(judge(up(1), up(2, peersOf(2, [1])), up(3))).toMatchObject({
      verdict: 'degraded',
      margin: 0,
      brokenLinks: [{ from: 2, to: 3 }],
    })
  })

  test.each([
    [9, 'healthy'],
    [2, 'degraded'],
  ])('refused connections that were meant for member %i leave the group %s', (id, verdict) => {
    const refusal = `This is member 3, not ${id}: check the addresses of the members in the configuration`
    const peer = { id: 1, connected: true, refusal, refusalCode: { code: 'misaddressed', memberId: id } }
    expect(judge(up(1), up(2), up(3, { peers: [peer] })).verdict).toBe(verdict)
  })
})

describe('advice', () => {
  const failing = (error: string, ...hosts: string[]) => ({
    nameServerFailures: hosts.map((host) => ({
      address: `${host}:9876`,
      error,
      code: error.startsWith('connection refused') ? 'connection-refused' : 'other',
    })),
  })
  const adviceOf = (...members: MemberFacts[]): string =>
    judgeGroup({ group: 'broker-0', members }).advice.join('\n')

  test.each(['no answer within 3 s', 'connection refused, nothing listens there'])(
    'in a partition with "%s", no name server is to be started that a member reaches',
    (error) => {
      const advice = adviceOf(
        up(1, { ...peersOf(1, [2]), ...failing(error, 'vm3') }),
        up(2, { ...peersOf(2, [1]), ...failing(error, 'vm3') }),
        up(3, { ...peersOf(3, []), leaderId: 0, ...failing(error, 'vm1', 'vm2') }),
      )
      expect(advice).not.toContain('start name server')
      expect(advice).toContain('restore the network from members 1, 2 to name server vm3:9876')
      expect(advice).toContain('restore the network from member 3 to name server vm1:9876')
    },
  )

  test('a name server is to be started if it refuses a connected member, or if no member reaches it', () => {
    const refused = failing('connection refused, nothing listens there', 'vm3')
    expect(adviceOf(up(1, refused), up(2), up(3))).toContain('start name server vm3:9876')
    const silent = failing('no answer within 3 s', 'vm3')
    expect(adviceOf(up(1, silent), up(2, silent), down(3))).toContain('start name server vm3:9876')
  })

  test('advice to change a member of a cluster names its group', () => {
    const brokerGroups = ['a', 'b'].map((name) => ({ name, clusterId: name, state: 'active', members: [] }))
    const member = (id: number): MemberFacts => up(id, { group: 'b', brokerGroups, ...peersOf(id, [3 - id]) })
    expect(adviceOf(member(1), member(2), down(3))).toMatch(
      /update 3 --broker-group b .* replace 3 --broker-group b /,
    )
  })

  test.each([
    [4, /^if member 4 .* member replace 3/],
    [2, /^stop the process at 127.0.0.1:8083/],
  ])('member %i at the address of member 3 is its successor only if its id is new', (id, advice) => {
    const taken = { ...down(3), occupant: { id, isForeign: false } }
    expect(judge(up(1, peersOf(1, [2])), up(2, peersOf(2, [1])), taken).advice[0]).toMatch(advice)
  })

  test('every runbook section that advice names exists', () => {
    const read = (path: string): string =>
      readFileSync(new URL(`../../../../${path}`, import.meta.url), 'utf8')
    const source = ['group', 'member', 'cluster', 'standby']
      .map((name) => read(`src/health/findings/${name}-declarations.ts`))
      .join()
    const named = [...source.matchAll(/runbook\('(.+?)'\)/g)].map(([, anchor]) => anchor)
    const headings = [...read('docs/operating/runbook.md').matchAll(/^#+ (.+)$/gm)]
    expect(named).not.toEqual([])
    expect(headings.map(([, title = '']) => title.toLowerCase().replaceAll(' ', '-'))).toEqual(
      expect.arrayContaining(named),
    )
  })

  test('the development cluster is suggested only if no endpoints were given and no group is known', () => {
    const facts = { group: '', members: [down(0)] }
    expect(judgeGroup(facts, { cli: 'npm run cli --', dev: 'npm start' }).advice.join()).toContain(
      'npm start',
    )
    expect(judgeGroup(facts, { cli: 'npm run cli --' }).advice.join()).not.toContain('npm start')
  })

  test('commands in the problems of a member are shown as this user runs them', () => {
    const verdict = judge(up(1, { problems: ['run: npm run cli -- transaction list'] }), up(2), up(3))
    expect(verdict.reasons).toEqual(['member 1 (127.0.0.1:8081): run: dledger-cli transaction list'])
  })

  test('a fenced member is to be stopped, and its cluster is not to be recovered again', () => {
    const fenced = up(3, {
      role: 'refused',
      leaderId: 0,
      ...reporting({ code: 'superseded', text: supersededReason('c1.r1-0000abcd', 'c1') }),
    })
    const { advice } = judge(down(1), down(2), fenced)
    expect(advice[0]).toMatch(/^a recovery has superseded this cluster/)
    expect(advice.join()).not.toMatch(/member (recover|replace)/)
  })
})

describe('no leader', () => {
  test.each<[string, readonly MemberFacts[], RegExp]>([
    [
      'candidates only',
      [up(2, { role: 'candidate', leaderId: 0 }), up(3, { leaderId: 0 }), down(1)],
      /no member leads/,
    ],
    ['a lone follower', [down(1), down(2), up(3, { leaderId: 0 })], /no member leads/],
    [
      'a leader that is cut off',
      [up(1, peersOf(1, [])), down(2), down(3)],
      /member 1 leads, but only 1 of the 2/,
    ],
    [
      'followers of a leader that just died',
      [down(1), up(2, peersOf(2, [3])), up(3, peersOf(3, [2]))],
      /member 1, the last leader, is gone/,
    ],
  ])('%s means that nothing can be written', (_, members, reason) => {
    const verdict = judge(...members)
    expect(verdict.verdict).toBe('no leader')
    expect(verdict.reasons[0]).toMatch(reason)
    expect(verdict.leaderId).toBe(0)
    expect(verdict.advice).not.toEqual([])
  })

  test('a leader of an older term does not count', () => {
    const verdict = judge(
      up(1),
      up(2, { term: 3, leaderId: 0, role: 'candidate' }),
      up(3, { term: 3, leaderId: 0 }),
    )
    expect(verdict.verdict).toBe('no leader')
  })

  test('too few members are told how many to start', () => {
    expect(judge(down(1), down(2), up(3, { leaderId: 0 })).advice[0]).toContain(
      'start at least 1 more of the 3',
    )
  })
})

describe('unreachable', () => {
  test('a group of which nobody answers is unreachable, with the error of each', () => {
    const verdict = judge(down(1), down(2, 'no answer within 1.5 s'), down(3))
    expect(verdict.verdict).toBe('unreachable')
    expect(verdict.reasons).toContain('member 2 (127.0.0.1:8082): no answer within 1.5 s')
  })
})

test('the worst group decides, and no group at all is unreachable', () => {
  expect(worstOf(['healthy', 'no leader', 'degraded'])).toBe('no leader')
  expect(worstOf([])).toBe('unreachable')
})
