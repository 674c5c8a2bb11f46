/** The decisions of `status` follow codes, whatever the wording. */
import { describe, expect, test } from 'vitest'
import type { ProblemCode } from '../../../src/base/health/problems.ts'
import { statusJson } from '../../../src/cli/status/status-render.ts'
import { statusReport } from '../../../src/health/monitor/status-report.ts'
import { awaitsRejoin } from '../../../src/health/status/cluster/cluster-findings.ts'
import { problemsIn } from '../../../src/health/status/member/member-problems.ts'
import {
  type GroupVerdict,
  type MemberFacts,
  reportedProblems,
  silenceCause,
} from '../../../src/health/status/status-facts.ts'
import { judgeGroup } from '../../../src/health/status/verdict/status-verdict.ts'
import { visibleStatus } from '../../../src/health/status/member/status-visibility.ts'
import type { MemberStatus } from '../../../src/rpc/generated/admin-types.ts'
import { codecOf } from '../../../src/rpc/protos.ts'
import { down, state, up, reporting } from '../../cli/made-up.ts'
import { textOf } from '../../support/tree.ts'
import { REFERENCE_PATH, withCurrentTables } from './reference.ts'

function judge(...members: readonly MemberFacts[]): GroupVerdict {
  return judgeGroup({ group: 'broker-0', members })
}

describe('a member that rewords its sentences', () => {
  const report = (...codes: ProblemCode[]) => reporting(...codes.map((code) => ({ code, text: 'reworded' })))

  test('a pending upgrade is a warning, which holds no deployment back', () => {
    const verdict = judge(up(1, report('upgrade-pending')), up(2), up(3))
    expect(verdict).toMatchObject({
      verdict: 'healthy',
      findings: [{ severity: 'warning', remedy: 'upgrade' }],
    })
    expect(reportedProblems(verdict, 1)).toEqual([])
  })

  test('a problem belongs to the member that reports it', () => {
    const verdict = judge(up(1), up(2, report('disk-slow')), down(3))
    expect([1, 2, 3].map((id) => reportedProblems(verdict, id))).toEqual([[], [verdict.reasons[0]], []])
  })

  test('the remedy for full disks is advice', () => {
    const changes = report('disk-refuses-sends', 'disk-remedy')
    const { findings } = judge(up(1, changes), up(2), up(3))
    expect(findings).toMatchObject([{ remedy: 'free-disk-space', advice: changes.problems?.[1] }])
  })

  test('a restored group awaits its rejoin', () => {
    const verdict = judge(up(1, report('rejoin-pending')), up(2), up(3))
    expect([awaitsRejoin(verdict), verdict.findings]).toMatchObject([true, [{ remedy: 'rejoin' }]])
  })

  test('a superseded member is stopped, and not repaired', () => {
    const { findings } = judge(up(1, { ...report('superseded'), role: 'refused' }), down(2), down(3))
    expect(findings.slice(0, 2)).toMatchObject([
      { remedy: 'use-successor' },
      { problem: 'superseded', remedy: 'stop' },
    ])
  })
})

test('a sentence decides nothing if it has a code, even an unknown one', () => {
  const text = 'the group uses formats of level 18 and could use 19'
  const codes = { problems: [{ code: 'of-a-later-version' }], warnings: [], securityNotes: [] }
  const verdict = judge(up(1, { problems: [text], codes }), up(2), up(3))
  expect(verdict).toMatchObject({ verdict: 'degraded', findings: [{ problem: 'other', detail: text }] })
})

test('the codes of a refused link and of a failed registration select the finding and the remedy', () => {
  const peer = { id: 3, connected: false, refusal: 'reworded', refusalCode: { code: 'tls-required' } }
  const formerPeer = {
    ...peer,
    id: 1,
    connected: true,
    refusal: 'x',
    refusalCode: { code: 'misaddressed', memberId: 9 },
  }
  const nameServerFailures = [{ address: 'ns:1', error: 'reworded', code: 'tls-failed' }]
  expect(
    judge(up(1), up(2, { peers: [formerPeer, peer], nameServerFailures }), up(3)).findings,
  ).toMatchObject([
    { code: 'link-tls-failed', memberId: 2, peerId: 3 },
    { code: 'registration-failed', memberIds: [2], remedy: 'correct-tls' },
  ])
})

test('the cause of a silent group is that of its last member', () => {
  expect(silenceCause(judge(down(1), down(2, 'timed out')))).toBe('member 2 (127.0.0.1:8082): timed out')
})

test('names are hidden by their fields, in any wording', () => {
  const codec = codecOf<MemberStatus>('dledger.v1.MemberStatus')
  const changes = reporting(
    { code: 'transactions-unasked', topic: 'secret', text: 'nobody answers for secret' },
    { code: 'subscriptions-differ', consumerGroup: 'secret', text: 'secret is inconsistent' },
    { code: 'subscriptions-differ', consumerGroup: 'open', text: 'open reads secret' },
    { code: 'job-failing', job: 'scrub', failures: 3, text: 'scrub cannot read secret' },
  )
  const sees = (name: string): boolean => name === 'open'
  const sent = codec.decode(codec.encode(state(1, changes)))
  const visible = visibleStatus(sent, { seesTopic: sees, seesGroup: sees, seesEveryTopic: false })
  expect(JSON.stringify(visible)).not.toContain('secret')
  expect(problemsIn(visible).map(({ code }) => code)).toEqual(changes.codes?.problems.map(({ code }) => code))
})

test('status --json and the monitor list the findings with their sentences', () => {
  const members = [up(1), up(2), down(3)]
  const { reasons, advice } = judge(...members)
  const finding = { code: 'member-absent', severity: 'fault', text: reasons[0], advice: advice[0] }
  expect(statusJson([judge(...members)])).toMatchObject({
    groups: [{ findings: [{ ...finding, memberId: 3 }] }],
  })
  const { groups } = statusReport([{ group: 'broker-0', members }], (status) => status)
  expect(groups[0]?.findings).toMatchObject([{ ...finding, fields: { memberId: '3', hasQuorum: 'true' } }])
})

test('the reference lists every code: npm run generate', () => {
  expect(textOf(REFERENCE_PATH)).toBe(withCurrentTables(textOf(REFERENCE_PATH)))
})
