import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { failOver } from '../../../src/ops/sites/fail-over.ts'
import { LostFiles } from '../../../src/ops/sites/lost-files.ts'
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

/** West continued from entry 5 and wrote up to 8. Then east, which has 7 entries, took over again without a return. */
async function afterFailBack() {
  const parts = await afterFailover([7, 7, 7])
  const { sites } = parts
  for (const member of sites.members.slice(3)) member.append(3)
  sites.fail('all', [4, 5, 6])
  sites.leaderSite = undefined
  await failOver(sites, { to: 'east', acceptDataLoss: true })
  sites.repair()
  sites.leaderSite = 'east'
  return parts
}

test('after a fail-back, the return saves the other branch from the common ancestor', async () => {
  const { sites, output, saved } = await afterFailBack()
  expect(await returnSite(sites, { output })).toMatchObject([
    { returned: ['h4', 'h5', 'h6'], emptied: [], absent: [] },
  ])
  expect(saved()).toEqual(['6\n7\n8\n'])
})

test('a member that only the discarded branch knows is exported and set aside, and holds no repeat open', async () => {
  const { sites, output, saved } = await afterFailBack()
  Object.assign(sites.members[5], { id: 7, hasHistory: false }).append(1)
  const finished = { emptied: ['h6'], absent: [] }
  expect(await returnSite(sites, { output })).toMatchObject([{ returned: ['h4', 'h5'], ...finished }])
  expect([saved(), sites.stopped]).toEqual([['6\n7\n8\n9\n'], [7]])
  expect(await returnSite(sites, { output })).toMatchObject([{ returned: [], ...finished }])
  expect(sites.lines.at(-1)).toContain('h6 has no member of the surviving cluster')
})

test('if no member knows the fork, every message is saved before the data is set aside', async () => {
  const { sites, output, saved } = await afterFailover([7, 7, 7])
  for (const member of sites.members) member.hasHistory = false
  sites.fail('export', [1, 2, 3])
  await expect(returnSite(sites, { output })).rejects.toThrow('cannot be saved')
  expect(sites.members.some(({ isEmpty }) => isEmpty)).toBe(false)
  sites.fail('set-aside', [3])
  expect(await returnSite(sites, { output })).toMatchObject([
    { emptied: ['h1', 'h2'], absent: [{ host: 'h3' }] },
  ])
  expect(saved()).toEqual(['1\n2\n3\n4\n5\n6\n7\n'])
})

test('a log that was saved for one survivor is exported again for a survivor that forked earlier', async () => {
  const files = new LostFiles(temporaryDirectory(), 'g')
  const log = { runs: [{ first: 1, term: 1 }], lastIndex: 9 }
  await files.cover([log], 5)
  expect(await Promise.all([4, 5, 6].map((after) => files.covers(log, after)))).toEqual([false, true, true])
})
