import { expect, test } from 'vitest'
import { planRestore } from '../../../../src/cli/deploy/restore/restore-plan.ts'
import { parseSite } from '../../../../src/cli/init/site.ts'

const GIB = 2 ** 30
const FILE = `{ version: 1, cluster: c, security: open, settings: { log: { segmentBytes: 64MiB } },
  hostSets: [{ hosts: [a], groups: [{ name: g0 }, { name: g1 }] }] }`

/** Each of the two groups has a backup of 10 GiB. */
function fates(freeGib: number, usedGib: number, segmentBytes = GIB / 16): unknown[] {
  const [set] = parseSite(FILE, 'file').sets
  const room = { freeBytes: freeGib * GIB, asideFreeBytes: freeGib * GIB, usedBytes: usedGib * GIB }
  const surveys = set.groups.map((group) => {
    const point = { group: group.name, savedAtMs: 1, segmentBytes, bytes: 10 * GIB }
    return { set, group, point, clusterId: 'new', rooms: new Map([['a', room]]) }
  })
  return planRestore(surveys).map(({ oldData }) => oldData['a'])
}

test('the old data is kept only if all backups of the host fit beside it, with their reserves', () => {
  expect(fates(30, 10)).toEqual(['kept', 'kept'])
  expect(fates(21, 10)).toEqual(['deleted', 'deleted'])
})

test('a backup that a member could not take is refused', () => {
  expect(() => fates(5, 5)).toThrow('a has room for')
  expect(() => fates(30, 10, GIB)).toThrow(`log.segmentBytes: ${GIB}`)
})
