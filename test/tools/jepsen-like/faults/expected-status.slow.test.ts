/** The verdict and the advice of `status` for the effect of every fault of the chaos tests. */
import { expect, test } from 'vitest'
import {
  type Effect,
  EFFECTS,
  expectedStatus,
  FAULTS_BY_EFFECT,
  hasRecovered,
  isOptimistic,
} from '../../../../jepsen-like/nemesis/expected-status.ts'
import { FAULTS } from '../../../../jepsen-like/nemesis/faults.ts'
import type { MemberFacts } from '../../../../src/health/status/status-facts.ts'
import { judgeGroup } from '../../../../src/health/status/verdict/status-verdict.ts'
import { down, peersOf, up } from '../../../cli/made-up.ts'

const LEADERLESS = { role: 'preCandidate', leaderId: 0 }
const nameServerFailures = [{ address: 'ns1:9876', error: 'connection refused' }]
const alone = (id: number): MemberFacts => up(id, { ...LEADERLESS, ...peersOf(id, []) })

/** What the members report, and the first advice, which must be the remedy that ends the fault. */
const REPORTS: Readonly<Record<Effect, readonly [readonly MemberFacts[], RegExp]>> = {
  'all replicate': [[up(1), up(2), up(3)], /^$/],
  'name servers down': [[1, 2, 3].map((id) => up(id, { nameServerFailures })), /^start name server ns1:9876/],
  'member removed': [[up(1), up(2)], /^$/],
  'member down': [
    [up(1, peersOf(1, [2])), up(2, peersOf(2, [1])), down(3)],
    /^start member 3 .* or restore the network/,
  ],
  'member split from its peers': [
    [up(1, peersOf(1, [2])), up(2, peersOf(2, [1])), alone(3)],
    /^check firewalls/,
  ],
  'followers split from each other': [
    [up(1), up(2, peersOf(2, [1])), up(3, peersOf(3, [1]))],
    /^check firewalls/,
  ],
  'follower split from the leader': [
    [up(1, peersOf(1, [2])), up(2), up(3, { ...LEADERLESS, ...peersOf(3, [2]) })],
    /^check firewalls/,
  ],
  'majority down': [[down(1), down(2), alone(3)], /^start at least 1 more/],
  'all split': [[alone(1), alone(2), alone(3)], /^restore the network between the members/],
  'all down': [[down(1), down(2), down(3)], /^start the members/],
}

test('every fault has exactly one expected effect', () => {
  expect(Object.values(FAULTS_BY_EFFECT).flat().sort()).toEqual(FAULTS.map(({ name }) => name).sort())
})

test.each(Object.keys(EFFECTS) as Effect[])('%s: the verdict, the margin and the advice', (effect) => {
  const [members, remedy] = REPORTS[effect]
  const judged = judgeGroup({ group: 'broker-0', members }, { cli: 'dledger-cli', dev: 'npm start' })
  for (const name of FAULTS_BY_EFFECT[effect]) expect(judged).toMatchObject(expectedStatus([name]))
  expect(judged.advice[0] ?? '').toMatch(remedy)
  expect(judged.advice.join()).not.toContain('npm')
  expect(judged.advice.join().includes('member replace')).toBe(effect === 'member down')
  expect(hasRecovered(judged)).toBe(judged.verdict === 'healthy')
})

test('overlapping faults expect the worst of their verdicts, and only a better report is a violation', () => {
  const expected = expectedStatus(['clock-jump-leader', 'split-leader'])
  expect(expected).toEqual({ verdict: 'degraded', margin: 0 })
  expect(isOptimistic({ verdict: 'degraded', margin: 1 }, expected)).toBe(true)
  expect(isOptimistic({ verdict: 'healthy', margin: 0 }, expected)).toBe(true)
  expect(isOptimistic({ verdict: 'no leader', margin: 0 }, expected)).toBe(false)
})
