import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { failOver } from '../../../src/ops/sites/fail-over.ts'
import { returnSite } from '../../../src/ops/sites/return-site.ts'
import { temporaryDirectory, TwoSites } from './two-sites.ts'

/** West continues from entry 5. */
async function afterFailover(east: readonly number[]) {
  const sites = new TwoSites(east, [5, 5, 5])
  await failOver(sites, { to: 'west', acceptDataLoss: true })
  sites.leaderSite = 'west'
  const output = temporaryDirectory()
  const saved = (): string[] =>
    readdirSync(output)
      .filter((name) => name.endsWith('.jsonl'))
      .map((name) => readFileSync(join(output, name), 'utf8'))
  return { sites, output, saved }
}

test('repeats finish a return, and save each message once', async () => {
  const { sites, output, saved } = await afterFailover([8, 6, 7])
  sites.fail('all', [1])
  expect(await returnSite(sites, { output })).toMatchObject([
    { returned: ['h2', 'h3'], absent: [{ host: 'h1' }] },
  ])
  sites.fail('follow', [1])
  expect(await returnSite(sites, { output })).toMatchObject([{ returned: [], files: [{ messages: 1 }] }])
  sites.fail('start', [1])
  expect(await returnSite(sites, { output })).toMatchObject([{ files: [], absent: [{ host: 'h1' }] }])
  sites.repair()
  expect(await returnSite(sites, { output })).toMatchObject([{ returned: [], files: [], absent: [] }])
  expect(sites.moved).toEqual([1, 2, 3, 4, 5, 6])
  expect(sites.stopped).toEqual([])
  expect(saved()).toEqual(['6\n7\n', '8\n'])
})

test('a shorter log replaces one that cannot be exported only with consent', async () => {
  const { sites, output, saved } = await afterFailover([7, 6, 6])
  sites.fail('export', [1])
  await expect(returnSite(sites, { output })).rejects.toThrow('on h1 cannot be saved')
  expect(sites.moved).toEqual([4, 5, 6])
  await returnSite(sites, { output, acceptDataLoss: true })
  expect(saved()).toEqual(['6\n'])
})

test('an equal log replaces one that cannot be exported', async () => {
  const { sites, output, saved } = await afterFailover([7, 6, 7])
  sites.fail('export', [1])
  await returnSite(sites, { output })
  expect(saved()).toEqual(['6\n7\n'])
})

test('the old site is left alone while the new cluster has no leader', async () => {
  const { sites, output } = await afterFailover([7, 7, 7])
  sites.leaderSite = 'east'
  await expect(returnSite(sites, { output })).rejects.toThrow('no reachable leader')
  expect(sites.moved).toEqual([4, 5, 6])
  expect(sites.stopped).toEqual([])
})

test('a return waits for an election in the new cluster', async () => {
  const { sites, output } = await afterFailover([7, 7, 7])
  sites.electionEndMs = sites.clock.mono() + 20_000
  expect(await returnSite(sites, { output })).toMatchObject([{ returned: ['h1', 'h2', 'h3'] }])
})

test('a repeat needs no export from a member whose log an interrupted return has cut in part', async () => {
  const { sites, output } = await afterFailover([9, 5, 5])
  sites.fail('follow', [1])
  await returnSite(sites, { output })
  sites.members[0]?.truncateTo(7)
  sites.fail('export', [1])
  expect(await returnSite(sites, { output })).toMatchObject([{ returned: ['h1'], files: [], absent: [] }])
})
