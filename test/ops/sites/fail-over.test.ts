import { expect, test } from 'vitest'
import { failOver } from '../../../src/ops/sites/fail-over.ts'
import { TwoSites } from './two-sites.ts'

const CONSENT = { to: 'west', acceptDataLoss: true }

test('a minority fails over only with both --allow-minority and --accept-data-loss', async () => {
  const sites = new TwoSites([9, 9, 9], [5, 5, 5])
  sites.fail('all', [5, 6])
  await expect(failOver(sites, CONSENT)).rejects.toThrow(/only 1 of 3 .*--allow-minority\nstop failed on h5/)
  expect(sites.stopped).toEqual([])
  expect(await failOver(sites, { to: 'west', allowMinority: true })).toMatchObject({ done: false })
  expect(sites.moved).toEqual([])
  expect(await failOver(sites, { ...CONSENT, allowMinority: true })).toMatchObject({
    done: true,
    groups: [{ lastIndex: 5, absent: [{ host: 'h5' }, { host: 'h6' }] }],
  })
  expect(sites.moved).toEqual([4])
  expect(sites.stopped).toEqual([])
  expect(sites.members[3]?.survey.quorums).toEqual([[4]])
})

test('a repeat adds a late member, unless it has entries that the new cluster lacks', async () => {
  const sites = new TwoSites([9, 9, 9], [5, 4, 6])
  sites.fail('all', [5, 6])
  await failOver(sites, { ...CONSENT, allowMinority: true })
  sites.leaderSite = 'west'
  // The leader must keep running.
  sites.fail('stop', [4])
  expect(await failOver(sites, CONSENT)).toEqual({ done: true, groups: [] })
  expect(sites.moved).toEqual([4, 5])
  expect(sites.stopped).toEqual([])
  expect(sites.lines.at(-1)).toContain('Member 6 is left out')
})

test('no member follows before the source, and a repeat finishes the same failover', async () => {
  const sites = new TwoSites([9, 9, 9], [4, 5, 4])
  sites.fail('follow', [5])
  await expect(failOver(sites, CONSENT)).rejects.toThrow('unfinished')
  expect(sites.moved).toEqual([])
  sites.fail('follow', [4, 6])
  await expect(failOver(sites, CONSENT)).rejects.toThrow('unfinished')
  sites.repair()
  await failOver(sites, CONSENT)
  expect(sites.members.map(({ failovers }) => failovers.length)).toEqual([0, 0, 0, 1, 1, 1])
})

test('an election at the active site is not taken for its loss', async () => {
  const sites = new TwoSites([5, 5, 5], [5, 5, 5])
  sites.leaderSite = 'east'
  sites.electionEndMs = 3_000
  await expect(failOver(sites, { to: 'west', acceptDataLoss: true })).rejects.toThrow('site switch')
  expect(sites.moved).toEqual([])
})
