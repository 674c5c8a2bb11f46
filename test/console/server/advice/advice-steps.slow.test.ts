/** The console's list of steps, for every finding and remedy. */
import { expect, test } from 'vitest'
import { adviceSteps } from '../../../../src/console/server/advice/advice-steps.ts'
import { FLAG, type Field, NUMBER, NUMBERS } from '../../../../src/health/findings/declaration.ts'
import { FINDINGS } from '../../../../src/health/findings/finding.ts'
import { statusReport } from '../../../../src/health/monitor/status-report.ts'
import type { MemberFacts } from '../../../../src/health/status/status-facts.ts'
import type { MemberStatus } from '../../../../src/rpc/generated/admin-types.ts'
import type { BrokerGroupStatus, StatusFinding } from '../../../../src/rpc/generated/monitor-types.ts'
import { down, state, up } from '../../../cli/made-up.ts'

const DESTRUCTIVE =
  /accept-data-loss|member (?:recover|replace|remove|clear-doubt)|site failover|delete|purge/

function groupsOf(...members: MemberFacts[]): readonly BrokerGroupStatus[] {
  return statusReport([{ group: 'broker-0', members }], (status) => status).groups
}

/** Member 3 is not connected. */
function peersOf(id: number): MemberStatus['peers'] {
  return state(id).peers.map((peer) => ({ ...peer, connected: peer.id !== 3 }))
}

test('a healthy group has no steps', () => {
  expect(adviceSteps(groupsOf(up(1), up(2), up(3)))).toEqual([])
})

test('a member that is cut off compares, restarts, and only then recovers', () => {
  const steps = adviceSteps(groupsOf(up(1, { leaderId: 0, role: 'follower', peers: [] }), down(2), down(3)))
  expect(steps).toMatchObject([
    {
      kind: 'compare',
      members: [{ id: 2 }, { id: 3 }],
      commands: [{ line: 'dledger-cli status -e 127.0.0.1:8082,127.0.0.1:8083' }],
    },
    { kind: 'safe', text: expect.stringMatching(/^Start at least 1 more.*member 2.*member 3/) },
    { kind: 'lossy', page: 'docs/operating/runbook.md#no-leader' },
  ])
  expect(steps[2]?.commands.map(({ line }) => line)).toEqual([
    'systemctl stop UNIT',
    'dledger-cli snapshot save SURVIVOR.dls --config FILE',
    'dledger-cli member recover --config FILE --accept-data-loss',
    'systemctl start UNIT',
  ])
})

test('the replacement of a dead member is the last step', () => {
  const steps = adviceSteps(groupsOf(...[1, 2].map((id) => up(id, { peers: peersOf(id) })), down(3)))
  expect(steps.map(({ kind }) => kind)).toEqual(['safe', 'safe', 'confirm', 'irreversible'])
})

test.each(Object.keys(FINDINGS))(
  '%s: a destructive command is marked, and follows a harmless one',
  (code) => {
    const [healthy] = groupsOf(up(1), up(2), up(3))
    for (const finding of variantsOf(code)) {
      const steps = adviceSteps(healthy ? [{ ...healthy, findings: [finding] }] : [])
      expect(JSON.stringify(steps)).not.toMatch(/undefined|NaN/)
      const lines = steps.flatMap(({ kind, commands }) => commands.map(({ line }) => ({ kind, line })))
      expect(lines[0]?.line ?? '').not.toMatch(DESTRUCTIVE)
      for (const { kind, line } of lines)
        if (DESTRUCTIVE.test(line)) expect(kind, line).toMatch(/lossy|irreversible/)
    }
  },
)

/** The findings of a code, with every combination of its flags and closed sets. */
function variantsOf(code: string): StatusFinding[] {
  const declared: Readonly<Record<string, Field<unknown>>> = FINDINGS[code as keyof typeof FINDINGS].fields
  let variants: Record<string, string>[] = [{}]
  for (const [name, field] of Object.entries(declared)) {
    const values =
      field.values ??
      (field === FLAG ? ['true', 'false'] : [field === NUMBER || field === NUMBERS ? '2' : 'x'])
    variants = variants.flatMap((fields) => values.map((value) => ({ ...fields, [name]: value })))
  }
  return variants.map((fields) => ({ code, fields, severity: 'fault', text: '', advice: '' }))
}
