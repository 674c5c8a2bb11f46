/** The advice that depends on what the members report beyond the fields of a finding. */
import { describe, expect, test } from 'vitest'
import { adviceSteps } from '../../../../src/console/server/advice/advice-steps.ts'
import { statusReport } from '../../../../src/health/monitor/status-report.ts'
import type { GroupVerdict, MemberFacts } from '../../../../src/health/status/status-facts.ts'
import { judgeGroup } from '../../../../src/health/status/verdict/status-verdict.ts'
import type { MemberStatus } from '../../../../src/rpc/generated/admin-types.ts'
import { down, peersOf, state, up } from '../../../cli/made-up.ts'

const LEADERLESS = { role: 'preCandidate', leaderId: 0 }
const WITHOUT_3 = [up(1, peersOf(1, [2])), up(2, peersOf(2, [1])), down(3)]
const alone = (id: number): MemberFacts => up(id, { ...LEADERLESS, ...peersOf(id, []) })

function judge(members: readonly MemberFacts[]): GroupVerdict {
  const failedEndpoints = [{ endpoint: 'vm3:9876', error: 'connection refused' }]
  return judgeGroup({ group: 'broker-0', members, failedEndpoints })
}

function consoleText(members: readonly MemberFacts[]): string {
  const { groups } = statusReport([{ group: 'broker-0', members }], (status) => status)
  return JSON.stringify(adviceSteps(groups))
}

function changed(members: readonly MemberFacts[], changes: Partial<MemberStatus>): MemberFacts[] {
  return members.map((member) => ({ ...member, status: member.status && { ...member.status, ...changes } }))
}

describe('after a revocation', () => {
  const CAVEAT = 'If the key of a host is revoked, replace that host instead'
  const failing = (code: string) => ({ nameServerFailures: [{ address: 'vm3:9876', error: 'failed', code }] })
  const listed = state(1).members.map((one) =>
    one.id === 3 ? { ...one, site: 'west', role: 'learner', standby: true } : one,
  )

  test.each<[string, readonly MemberFacts[]]>([
    ['start member 3', WITHOUT_3],
    ['start at least 1 more', [alone(1), down(2), down(3)]],
    ['start the standby', changed(WITHOUT_3, { members: listed })],
    ['check firewalls', [...WITHOUT_3.slice(0, 2), alone(3)]],
    ['restore the network between', [alone(1), alone(2), alone(3)]],
    ['start name server', changed(WITHOUT_3, failing('connection-refused'))],
    ['certificates of name server', changed(WITHOUT_3, failing('tls-failed'))],
    ['restore the network from member 3', [up(1), up(2), up(3, failing('other'))]],
    ['is a name server, start it', WITHOUT_3],
  ])('"%s" excludes a revoked host', (words, members) => {
    const adviceOf = ({ advice, standby }: GroupVerdict): string | undefined =>
      [...advice, ...(standby?.advice ?? [])].find((one) => one.includes(words))
    const [before, after] = [0, 2].map((revokedKeyCount) => judge(changed(members, { revokedKeyCount })))
    expect(adviceOf(before)).not.toContain(CAVEAT)
    expect(adviceOf(after)).toContain(`${adviceOf(before)}. ${CAVEAT}`)
    expect(after).toMatchObject({ verdict: before.verdict, reasons: before.reasons })
  })

  test('the console excludes a revoked host too', () => {
    expect(consoleText(WITHOUT_3)).not.toContain(CAVEAT)
    expect(consoleText(changed(WITHOUT_3, { revokedKeyCount: 2 }))).toContain(`automatically. ${CAVEAT}`)
  })

  test('a member that its peers accept is not suspected', () => {
    const members = changed([up(1), up(2), down(3)], { revokedKeyCount: 2 })
    expect(judgeGroup({ group: 'broker-0', members }).advice).toEqual([expect.not.stringContaining(CAVEAT)])
  })
})

describe('after a restart', () => {
  const STARTED = { uptimeMs: 1_200 }
  const NETWORK = /firewall|restore the network/
  const group = (members: readonly MemberFacts[]): GroupVerdict => judgeGroup({ group: 'broker-0', members })
  const undialed = [...WITHOUT_3.slice(0, 2), up(3, STARTED)]

  test.each<[string, readonly MemberFacts[], string]>([
    ['its peers have not reconnected', undialed, 'degraded'],
    ['it has not reconnected', [up(1), up(2), up(3, { ...STARTED, ...peersOf(3, [1]) })], 'degraded'],
    ['no member has reconnected', changed([alone(1), alone(2), alone(3)], STARTED), 'no leader'],
  ])('the network is suspected only later if %s', (_, members, verdict) => {
    const [early, late] = [group(members), group(changed(members, { uptimeMs: 10_000 }))]
    expect(early.advice.join()).not.toMatch(NETWORK)
    expect(early.advice.join()).toContain('has just started')
    expect(consoleText(members)).not.toMatch(NETWORK)
    expect(late.advice.join()).toContain('check firewalls')
    const { reasons, margin, brokenLinks } = late
    expect(early).toMatchObject({ verdict, reasons, margin, brokenLinks })
    expect(late.verdict).toBe(verdict)
  })

  test('a broken link between other members is not excused', () => {
    const { advice } = group([up(1), up(2, peersOf(2, [])), up(3, STARTED)])
    expect(advice).toEqual([expect.stringMatching(/^check firewalls/)])
  })

  test('a failure of TLS is not excused', () => {
    const blocked = (id: number): MemberFacts => {
      const peers = peersOf(id, []).peers.map((peer) => ({ ...peer, tlsError: 'expired' }))
      return up(id, { ...LEADERLESS, ...STARTED, peers })
    }
    expect(group([1, 2, 3].map(blocked)).advice).toEqual([expect.stringMatching(/^correct peerTls/)])
  })
})
