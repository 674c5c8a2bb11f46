import { expect, test } from 'vitest'
import type { MemberFacts } from '../../../../src/health/status/status-facts.ts'
import { judgeGroup } from '../../../../src/health/status/verdict/status-verdict.ts'
import type { PeerStatus } from '../../../../src/rpc/generated/admin-types.ts'
import { down, up } from '../../../cli/made-up.ts'

function judge(...members: MemberFacts[]) {
  return judgeGroup({ group: 'broker-0', members })
}

function reporting(id: number, peer: number, fields: Partial<PeerStatus>) {
  const peers = up(id).status?.peers.map((one) => (one.id === peer ? { ...one, ...fields } : one)) ?? []
  return up(id, { peers })
}

test('an impaired direction is named once, and takes the margin', () => {
  const sender = reporting(1, 3, { impairedOutboundBytesPerSecond: 5, onProbation: true })
  expect(judge(sender, up(2), reporting(3, 1, { impairedInboundBytesPerSecond: 0 }))).toMatchObject({
    verdict: 'degraded',
    margin: 0,
    findings: [{ code: 'link-impaired', memberId: 1, peerId: 3, bytesPerSecond: 0 }],
  })
})

test.each(['impairedInboundBytesPerSecond', 'impairedOutboundBytesPerSecond'])(
  'a member that does not answer is not said to replicate if a peer reports %s',
  (field) => {
    const leader = reporting(1, 3, { [field]: 5 })
    expect(judge(leader, down(2), down(3)).findings).toMatchObject([
      { memberId: 2, remedy: 'check-client-network' },
      { memberId: 3, remedy: 'repair-link' },
      { code: 'link-impaired' },
    ])
  },
)

test('a probation without an impaired link is a warning', () => {
  const leader = reporting(1, 3, { onProbation: true })
  expect(judge(leader, up(2), up(3))).toMatchObject({
    verdict: 'healthy',
    findings: [{ code: 'member-on-probation', memberId: 3, severity: 'warning' }],
  })
  expect(judge(leader, up(2), down(3)).warnings).toEqual([])
})

test('a leader that commits nothing for five seconds is none, whatever the heartbeats say', () => {
  expect(judge(up(1, { commitStallMs: 4_000 }), up(2), up(3)).verdict).toBe('healthy')
  expect(judge(up(1, { commitStallMs: 5_000 }), up(2), up(3))).toMatchObject({
    verdict: 'no leader',
    summary: '3 of 3 members answer, the leader cannot commit',
    reasons: ['member 1 leads, but has committed nothing for 5 s: writes are unavailable'],
    findings: [{ remedy: 'restore-progress' }],
  })
  const full = up(1, { commitStallMs: 5_000, sendRefusal: 'the disks are full' })
  expect(judge(full, up(2), up(3)).verdict).toBe('refusing sends')
})

test('full disks explain a stall only if no majority has room', () => {
  const [leader, full] = [up(1, { commitStallMs: 5_000 }), { diskFreeBytes: 1, diskReserveBytes: 2 }]
  expect(judge(leader, up(2, full), up(3, full)).verdict).toBe('refusing sends')
  expect(judge(leader, up(2, full), up(3)).verdict).toBe('no leader')
})
