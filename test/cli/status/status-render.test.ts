/** What `status` prints. */
import { readFileSync } from 'node:fs'
import type { ReportedFinding } from '../../../src/health/findings/finding.ts'
import { expect, test } from 'vitest'
import { judgeGroup } from '../../../src/health/status/verdict/status-verdict.ts'
import { statusJson, statusText } from '../../../src/cli/status/status-render.ts'
import { down, peersOf, state, up } from '../made-up.ts'

const degraded = judgeGroup({
  group: 'broker-0',
  members: [up(1, peersOf(1, [2])), up(2, { appliedIndex: 2_050, ...peersOf(2, [1]) }), down(3)],
})
const plain = (_: string, text: string): string => text

test('the verdict comes first, then why, what to do, and all members', () => {
  expect(statusText([degraded], plain)).toBe(
    [
      'Group broker-0 is DEGRADED: 2 of 3 members answer, 0 more may fail, member 1 leads in term 2.',
      '  why  member 3 (127.0.0.1:8083) does not answer: connection refused',
      '  do   start member 3 (127.0.0.1:8083), or restore the network to it; it catches up automatically. If it already runs at a new address, run: dledger-cli member update 3 --peer HOST:PORT --client HOST:PORT. If its data directory is lost, start a new member and run: dledger-cli member replace 3 --peer HOST:PORT --client HOST:PORT (docs/operating/runbook.md#lost-data-directory)',
      '',
      'MEMBER  ENDPOINT        ROLE         TERM  LAST  COMMITTED  APPLIED  LAG  DIGEST    UPTIME           DISK  SCRUB  VERSION  FORMATS',
      '1       127.0.0.1:8081  leader          2  2060       2060     2060    0  aaaa0000    1m1s  46.6 GiB free   25 %  0.1.0          2',
      '2       127.0.0.1:8082  follower        2  2060       2060     2050   10  aaaa0000    1m1s  46.6 GiB free   25 %  0.1.0          2',
      '3       127.0.0.1:8083  unreachable  connection refused',
      '',
      'Deduplication window: 2m (41 messages).',
      'Security of members 1, 2: peerTls.mode off, tls.mode optional, auth.mode off.',
    ].join('\n'),
  )
})

test('a member that serves classic clients shows its endpoint and connections', () => {
  const members = [up(1, { remotingEndpoint: 'vm1:10911', remotingConnections: 2 }), up(2), down(3)]
  const lines = statusText([judgeGroup({ group: 'broker-0', members })], plain).split('\n')
  expect(lines.filter((line) => line.includes('Remoting'))).toEqual([
    'Remoting endpoint of member 1: vm1:10911 (2 connections).',
  ])
})

test.each([
  [{ remotingStableAddress: '', remotingConnections: 2 }, true],
  [{ remotingStableAddress: '', remotingConnections: 0 }, false],
  [{ remotingStableAddress: 'a.example:10911', remotingConnections: 2 }, false],
  [{ remotingConnections: 2 }, false],
])('whether a group with %o has a note on the failover of classic clients', (classic, hasNote) => {
  const members = [up(1, { remotingEndpoint: 'vm1:10911', ...classic }), up(2), up(3)]
  const text = statusText([judgeGroup({ group: 'broker-0', members })], plain)
  expect(text).toContain('HEALTHY')
  expect(/note .*remoting\.failover/.test(text)).toBe(hasNote)
})

test('a group of one is healthy, with a note that it has no second copy', () => {
  const textOf = (count: number): string => {
    const members = [up(1, { members: state(1).members.slice(0, count), peers: [] })]
    return statusText([judgeGroup({ group: 'broker-0', members })], plain)
  }
  expect(textOf(1)).toMatch(/is HEALTHY.*\n +note .*no second copy/)
  expect(textOf(3)).not.toContain('no second copy')
})

test('a narrow terminal sees fewer columns and no broken lines', () => {
  const table = statusText([degraded], plain, 80).split('\n').slice(4, 7)
  expect(table[0]).toContain('LAG')
  expect(table[0]).not.toContain('VERSION')
  for (const line of table) expect(line.length).toBeLessThanOrEqual(80)
})

test.each([
  ['VERSION', { version: '9.9.9' }],
  ['FORMATS', { formatLevelKnown: 99 }],
])('a narrow terminal keeps the column %s while members differ in it', (head, changes) => {
  const mixed = judgeGroup({ group: 'broker-0', members: [up(1), up(2, changes), up(3)] })
  expect(statusText([mixed], plain, 80)).toContain(head)
})

test('programs get the verdict and every member, with an error where there is no answer', () => {
  expect(statusJson([degraded])).toMatchObject({
    verdict: 'degraded',
    groups: [
      {
        group: 'broker-0',
        clusterId: 'c1',
        verdict: 'degraded',
        leaderId: 1,
        term: 2,
        margin: 0,
        warnings: [],
        brokenLinks: [
          { from: 1, to: 3 },
          { from: 2, to: 3 },
        ],
        members: [
          {
            id: 1,
            endpoint: '127.0.0.1:8081',
            role: 'leader',
            lag: 0,
            error: null,
            digest: { index: 2_060 },
          },
          { id: 2, role: 'follower', lag: 10, peerEndpoint: '127.0.0.1:40912' },
          { id: 3, endpoint: '127.0.0.1:8083', role: 'unreachable', error: 'connection refused' },
        ],
      },
    ],
  })
})

test('security notes are shown once with their members, and do not change the verdict', () => {
  const open = 'the client port is open'
  const members = [up(1, { securityNotes: [open] }), up(2, { securityNotes: [open, 'expires soon'] }), up(3)]
  const group = judgeGroup({ group: 'broker-0', members })
  expect(statusText([group], plain).split('\n').slice(1, 3)).toEqual([
    `  note members 1, 2: ${open}`,
    '       member 2: expires soon',
  ])
  expect(statusJson([group])).toMatchObject({
    verdict: 'healthy',
    groups: [
      {
        securityNotes: [`members 1, 2: ${open}`, 'member 2: expires soon'],
        members: [
          { securityNotes: [open] },
          { securityNotes: [open, 'expires soon'] },
          { securityNotes: [] },
        ],
      },
    ],
  })
})

test.each([
  [400_000, ' 50 %'],
  [0, ' 20 %'],
])('the scrub is a share of the retained log, of %i bytes or unreported', (retainedBytes, cell) => {
  const members = [up(1, { logCondition: { scrubbedBytes: 200_000, retainedBytes } })]
  expect(statusText([judgeGroup({ group: 'broker-0', members })], plain)).toContain(cell)
})

test('the parts of each data directory are shown beside the size limit', () => {
  const parts = { logBytes: 900, tableBytes: 10, indexBytes: 50, checkpointBytes: 5, otherBytes: 1 }
  const members = [up(1, { directorySize: { ...parts, limitBytes: 999 } })]
  const group = judgeGroup({ group: 'broker-0', members })
  expect(statusText([group], plain)).toContain(
    'Data of member 1: 966 B of 999 B (log 900 B, tables 10 B, index 50 B, checkpoint 5 B, other 1 B).',
  )
  expect(statusJson([group])).toMatchObject({ groups: [{ members: [{ directorySize: parts }] }] })
})

const brief = (changes: Parameters<typeof up>[1], width = 100): string =>
  statusText([judgeGroup({ group: 'broker-0', members: [up(1, changes), up(2), up(3)] })], plain, width)

test("the brief form of a healthy group is the verdict and the README's columns", () => {
  const [verdict, blank, head = '', ...rows] = brief({}).split('\n')
  expect([verdict, blank, rows.length]).toEqual([expect.stringContaining('HEALTHY'), '', 3])
  expect(readFileSync('README.md', 'utf8').split('\n')).toContain(head)
})

test('the brief form has the columns and details of each problem, also on a narrow terminal', () => {
  const group = judgeGroup({ group: 'broker-0', members: [up(1), up(2), up(3)] })
  const textWith = (problem: string): string => {
    const finding = {
      code: 'member-warning',
      problem,
      severity: 'warning',
      text: '',
    } as unknown as ReportedFinding
    return statusText([{ ...group, findings: [finding] }], plain, 70)
  }
  expect(textWith('disk-low')).toContain('DISK')
  expect(textWith('disk-low')).not.toMatch(/SCRUB|Security/)
  expect(textWith('log-damaged')).toContain('SCRUB')
  expect(textWith('tls-failed')).toContain('Security of members')
  expect(brief({ version: '0.2.0' }, 70)).toContain('VERSION')
})
