import { expect, test } from 'vitest'
import { nodeId } from '../../../src/base/brand.ts'
import { recoveryRefusal, type Survivor } from '../../../src/ops/member/recovery-judge.ts'
import { judgeGroup } from '../../../src/health/status/verdict/status-verdict.ts'
import type { MemberFacts } from '../../../src/health/status/status-facts.ts'
import { down, state, up } from '../../cli/made-up.ts'

function survivor(voterCount: number, changes: Partial<Survivor> = {}): Survivor {
  const members = Array.from({ length: voterCount }, (_, at) => ({
    id: nodeId(at + 1),
    role: 'voter' as const,
  }))
  return { id: 1, clusterId: 'c1', group: 'broker-0', lastIndex: 10, members, ...changes }
}

test.each([
  ['nobody answers', []],
  ['the others run on emptied directories', [state(2, { role: 'refused' }), state(3, { lastIndex: 0 })]],
  ['another cluster uses the addresses', [state(2, { clusterId: 'other', role: 'leader' })]],
])('a recovery may run when %s', (_, answers) => {
  expect(recoveryRefusal(survivor(3), answers)).toBeUndefined()
})

test.each([
  [/majority is not lost/, survivor(3), [state(2)]],
  [/majority is not lost/, survivor(5), [state(2, { role: 'leader' })]],
  [/member 2 survived too/, survivor(5), [state(2)]],
  [/already recovered/, survivor(3), [state(2, { clusterId: 'c1.r1-00000000' })]],
  [/already the only voter/, survivor(1), []],
  [/no log/, survivor(3, { lastIndex: 0 }), []],
])('a recovery is refused: %s', (reason, own, answers) => {
  expect(recoveryRefusal(own, answers)).toMatch(reason)
})

function leaderless(id: number, inDoubt = false): MemberFacts {
  const logCondition = {
    damagedRecords: 0,
    repairedRecords: 0,
    openRecords: 0,
    scrubPasses: 0,
    scrubbedBytes: 0,
    inDoubt,
  }
  return up(id, { role: 'preCandidate', leaderId: 0, logCondition })
}

function adviceFor(...members: MemberFacts[]): string {
  return judgeGroup({ group: 'broker-0', members }).advice.join('\n')
}

test('status names clear-doubt, and the member to run it on, when a doubt blocks the election', () => {
  const advice = adviceFor(leaderless(1), leaderless(2, true), down(3))
  expect(advice).toMatch(/needs member 3 .*stop member 2 .*member clear-doubt/)
  expect(advice).toMatch(/member 3 .* is connected to its peers/)
  expect(adviceFor(leaderless(1, true), leaderless(2, true), down(3))).toMatch(
    /stop member 1 .* and member 2 /,
  )
})

test('status does not name clear-doubt when an election can succeed', () => {
  expect(adviceFor(leaderless(1), leaderless(2, true), leaderless(3, true))).toMatch(/^wait/)
  expect(adviceFor(leaderless(1), leaderless(2), down(3))).toMatch(/^wait/)
})

test('status names recover when a majority is down or refused', () => {
  expect(adviceFor(leaderless(1), down(2), up(3, { role: 'refused', leaderId: 0 }))).toContain(
    'member recover',
  )
})
