import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test, vi } from 'vitest'
import { recordFounded } from '../../../src/ops/deploy/founded-record.ts'
import { parseDeployment } from '../../../src/ops/deployment/deployment.ts'
import { memberConfig } from '../../../src/ops/deployment/host-files.ts'
import { firstRecord } from '../../../src/ops/record/deployment-record.ts'
import { untouchedMajorities, type VoterSources } from '../../../src/ops/restore/voter-lists.ts'
import { temporaryDirectory } from '../sites/two-sites.ts'

/** The group `g` was on a, b and c, and is restored onto x. */
const FORMER = fileOf('{hosts: [a, b, c], groups: [{name: g}]}, {hosts: [d, e, f], groups: [{name: h}]}')
const [set] = parseDeployment(fileOf('{hosts: [x], groups: [{name: g}]}'), 'file').sets

function fileOf(hostSets: string): string {
  return `{version: 1, cluster: c, security: open, hostSets: [${hostSets}]}`
}

async function search(sources: Partial<VoterSources>): Promise<{ found: string[]; contacted: string[] }> {
  const observe = vi.fn(async (_set: unknown, _host: string) => ({ files: new Map() }))
  const found = await untouchedMajorities(
    { set, group: set.groups[0], standbyHosts: [] },
    {
      directory: temporaryDirectory(),
      record: undefined,
      facts: new Map([['x', { files: new Map() }]]),
      verdicts: [],
      absent: [],
      ...sources,
    },
    { observe },
  )
  return { found, contacted: observe.mock.calls.map(([, host]) => host) }
}

test("the record names the former hosts of the group, and another group's hosts do not count", async () => {
  const { found } = await search({ record: firstRecord('lineage', 'id', FORMER) })
  expect(found).toEqual(['a', 'b', 'c'])
})

test("the directory names the former hosts of the group, and another group's hosts do not count", async () => {
  const directory = temporaryDirectory()
  for (const former of parseDeployment(FORMER, 'file').sets) {
    const [[host], [group]] = [former.hosts, former.groups]
    mkdirSync(join(directory, host))
    writeFileSync(join(directory, host, 'member.yaml'), memberConfig(former, group, host))
    recordFounded(directory, group.name, 'founded')
  }
  expect((await search({ directory })).found).toEqual(['a', 'b', 'c'])
})

test('a host that was declared absent is not contacted, but still counts as a voter', async () => {
  expect(await search({ record: firstRecord('lineage', 'id', FORMER), absent: ['b'] })).toEqual({
    found: ['a', 'b', 'c'],
    contacted: ['a', 'c'],
  })
})
