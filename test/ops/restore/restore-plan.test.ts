import { expect, test } from 'vitest'
import { parseBrokerConfig } from '../../../src/config/config-file.ts'
import { memberConfig } from '../../../src/ops/deployment/host-files.ts'
import { expiryWarnings, planRestore, planText } from '../../../src/ops/restore/restore-plan.ts'
import { parseDeployment } from '../../../src/ops/deployment/deployment.ts'
import { intentOf } from '../../../src/ops/situation/admit.ts'

const INTENT = intentOf('restore', { directory: 'conf' })

const GIB = 2 ** 30
const FILE = `{ version: 1, cluster: c, security: open, settings: { log: { segmentBytes: 64MiB } },
  hostSets: [{ hosts: [a], groups: [{ name: g0 }, { name: g1 }] }] }`
const [set] = parseDeployment(FILE, 'file').sets

/** Each of the two groups has a backup of 10 GiB. */
function plans(freeGib: number, usedGib: number, segmentBytes = GIB / 16, copies = []) {
  const room = { freeBytes: freeGib * GIB, usedBytes: usedGib * GIB, copies }
  const surveys = set.groups.map((group) => {
    const point = { group: group.name, savedAtMs: 1, segmentBytes, bytes: 10 * GIB }
    return { set, group, point, clusterId: 'new', rooms: new Map([['a', room]]) }
  })
  return surveys.map((survey) => planRestore(INTENT, survey, surveys, true))
}

function fates(...sizes: Parameters<typeof plans>): unknown[] {
  return plans(...sizes).map(({ oldData }) => oldData['a'])
}

test('the old data is kept only if all backups of the host fit beside it, with their reserves', () => {
  expect(fates(30, 10)).toEqual(['kept', 'kept'])
  expect(fates(21, 10)).toEqual(['deleted', 'deleted'])
})

test('a backup that a member could not take is refused', () => {
  expect(() => fates(5, 5)).toThrow('a has room for')
  expect(() => fates(30, 10, GIB)).toThrow(`log.segmentBytes: ${GIB}`)
})

test('earlier copies are named and kept, and a refusal offers to delete them', () => {
  const text = (freeGib: number): string =>
    planText(set, plans(freeGib, 5, undefined, [{ name: 'before-x', bytes: 5 * GIB, isExpired: false }])[0])
  expect(text(30)).toMatch(/keeps its present data in \S+before-\S+-\*\n.*keeps \S+g0.before-x/)
  expect(text(21)).toMatch(/DELETES its present data.*\n.*keeps \S+g0.before-x/)
  expect(() => text(5)).toThrow('"dledger-cli data delete /var/lib/dledger/g1/before-x" on a')
})

test('the limits are exact: the backups need their size, and keeping needs a quarter more than they and the reserves', () => {
  const { diskReserveBytes } = parseBrokerConfig(memberConfig(set, set.groups[0], 'a'), 'file').log
  const neededGib = 1.25 * (20 + (2 * diskReserveBytes) / GIB)
  expect([fates(neededGib, 1)[0], fates(neededGib - 1 / GIB, 1)[0]]).toEqual(['kept', 'deleted'])
  expect([fates(10, 5)[0], fates(20, 0)[0]]).toEqual(['deleted', 'none'])
})

test('the groups of another host set need no room on this one', () => {
  const room = { freeBytes: 10 * GIB, usedBytes: 0, copies: [] }
  const point = { savedAtMs: 1, segmentBytes: GIB / 16, bytes: 10 * GIB }
  const surveys = ['a', 'b'].map((host, at) => ({
    set: parseDeployment(FILE.replace('[a]', `[${host}]`), 'file').sets[0],
    group: parseDeployment(FILE.replace('[a]', `[${host}]`), 'file').sets[0].groups[at],
    point,
    rooms: new Map([[host, room]]),
  }))
  expect(surveys.map((one) => planRestore(INTENT, one, surveys, false).oldData)).toEqual([
    { a: 'none' },
    { b: 'none' },
  ])
})

test('a backup that is older than the retention of the deployment gets a warning with the key to raise', () => {
  const warnings = (retention: string, hours: number): string[] => {
    const [own] = parseDeployment(FILE.replace('settings: {', `settings: { ${retention}`), 'file').sets
    return expiryWarnings({ set: own, group: own.groups[0] }, plans(30, 10)[0], hours * 3_600_000)
  }
  expect([warnings('', 71), warnings('retention: { hours: 100 },', 99)]).toEqual([[], []])
  expect(warnings('', 73)).toEqual([
    expect.stringMatching(/of g0 .* exceeds retention.hours, .* no reader is owed .* in deployment.yaml/),
  ])
  expect(warnings('retention: { hoursMax: 24 },', 25)).toEqual([
    expect.stringMatching(/exceeds retention.hoursMax, .* consumed or not/),
  ])
})
