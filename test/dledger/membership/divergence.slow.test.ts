import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { divergenceOf } from '../../../src/dledger/membership/divergence.ts'
import { FAILOVER, type Failover } from '../../../src/dledger/membership/failover-history.ts'
import { MEMBER_SURVEY } from '../../../src/dledger/membership/member-survey.ts'

const DETAILS = { highestId: 1, members: [] }

/** An entry is identified by the cluster that wrote it, its term and its index. */
interface Branch {
  readonly clusterId: string
  readonly failovers: readonly Failover[]
  readonly log: readonly { readonly term: number; readonly writer: string }[]
}

function termsOf(log: Branch['log'], base: number) {
  const runs = [{ term: 0 }, ...log].map(({ term }, first) => ({ first, term }))
  return { runs: runs.slice(Math.min(base, log.length)), lastIndex: log.length }
}

function grown(branch: Branch, terms: readonly number[]): Branch {
  const log = [...branch.log]
  for (const step of terms) log.push({ term: (log.at(-1)?.term ?? 1) + step, writer: branch.clusterId })
  return { ...branch, log }
}

/** The source has `length` entries, and retention has deleted the first `base` of them. */
function forked(parent: Branch, clusterId: string, length: number, base: number): Branch {
  const log = parent.log.slice(0, length)
  const fork = {
    formerClusterId: parent.clusterId,
    clusterId,
    sourceId: 1,
    floor: 0,
    term: 1,
    details: DETAILS,
  }
  return {
    clusterId,
    log,
    failovers: [...parent.failovers, FAILOVER.parse({ ...fork, log: termsOf(log, base) })],
  }
}

function surveyOf({ clusterId, failovers, log }: Branch, base = 0) {
  const plain = { id: 1, term: 1, startPosition: 0, quorums: [], details: DETAILS }
  return MEMBER_SURVEY.parse({
    ...plain,
    clusterId,
    failovers,
    log: termsOf(log, base),
    appliedIndex: log.length,
  })
}

const ROOT = grown({ clusterId: 'c', failovers: [], log: [] }, [0, 0, 0, 1, 0, 0])

test('in any tree of failovers, a member keeps only what the survivor has, and exports all the rest', async () => {
  const step = fc.record({
    parent: fc.nat(),
    length: fc.nat(12),
    base: fc.nat(12),
    terms: fc.array(fc.nat(1), { maxLength: 4 }),
  })
  const property = fc.property(
    fc.array(step, { minLength: 1, maxLength: 5 }),
    fc.nat(12),
    fc.boolean(),
    (steps, base, deletes) => {
      const branches = [ROOT]
      for (const [at, one] of steps.entries()) {
        const parent = branches[one.parent % branches.length]
        branches.push(
          grown(forked(parent, `c.r${at + 1}-00000000`, one.length, deletes ? one.base : 0), one.terms),
        )
      }
      const survivor = branches.pop()
      for (const branch of branches) {
        const { commonIndex, lostAfter } = divergenceOf(
          surveyOf(branch, deletes ? base : 0),
          survivor.failovers,
        )
        const common = [...branch.log, {}].findIndex((entry, at) => entry !== survivor.log[at])
        expect(commonIndex).toBeLessThanOrEqual(lostAfter)
        expect(lostAfter).toBeLessThanOrEqual(common)
        if (!deletes) expect([commonIndex, lostAfter]).toEqual([common, common])
      }
    },
  )
  await fc.assert(property, { seed: 1, numRuns: 500 })
})

test('an earlier epoch does not judge a later one, and a member without its history has no known ancestor', () => {
  const [early, late] = [forked(ROOT, 'c.r1-00000000', 3, 0), forked(ROOT, 'c.r2-00000000', 5, 0)]
  expect(divergenceOf(surveyOf(late), early.failovers)).toBeUndefined()
  expect(divergenceOf(surveyOf({ ...early, failovers: [] }), late.failovers)).toBeUndefined()
})

test('a branch whose log starts after its fork is compared by the terms that the fork records', () => {
  const branch = grown(forked(ROOT, 'c.r1-00000000', 4, 0), [1, 0, 0, 0])
  const { failovers } = forked(ROOT, 'c.r2-00000000', 6, 0)
  expect(divergenceOf(surveyOf(branch, 7), failovers)).toMatchObject({ commonIndex: 4, lostAfter: 4 })
})

test('entries that only a failover has committed are not kept without a comparison', () => {
  const stale = { ...ROOT, log: grown({ ...ROOT, log: ROOT.log.slice(0, 3) }, [0]).log }
  const branch = grown(forked(stale, 'c.r1-00000000', 4, 2), [1])
  const { failovers } = forked(ROOT, 'c.r2-00000000', 6, 6)
  expect(divergenceOf(surveyOf(branch), failovers)).toMatchObject({ commonIndex: 2, lostAfter: 4 })
})
