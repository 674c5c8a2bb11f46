/** Judges what the members did during a fault by the order of the observations. Pure, and without a clock: script.ts checks the promised delays. */
import { assert } from '../../../../src/base/assert.ts'
import type { GroupVerdict } from '../../../../src/health/status/status-facts.ts'

/** The newest term of the group, and the state of the victim: the member behind the bad link. */
export interface Probe {
  readonly term: number
  readonly isLeading: boolean
  readonly isReady: boolean
  /** Another member leads, and has put the victim on probation. */
  readonly isOnProbation: boolean
  /** The leader's verdict has crossed the bad link. Until then, a single heartbeat makes the victim ready for a moment. */
  readonly hasVerdict: boolean
}

export interface Strike {
  /** Whether the defect also affects new connections. */
  readonly isLasting: boolean
  /** Whether the members must notice the defect. */
  readonly isNoticed: boolean
  /** The first probe precedes the defect. */
  readonly probes: readonly Probe[]
}

export function judgeStrike({ probes, ...strike }: Strike): void {
  let [wasOnProbation, verdictTerm] = [false, 0]
  for (const [at, probe] of probes.entries()) {
    const [first = probe, facts] = [probes[0], { ...strike, at, probe }]
    wasOnProbation ||= probe.isOnProbation && strike.isLasting
    if (probe.hasVerdict && strike.isNoticed) verdictTerm = probe.term
    assert(first.isLeading || probe.term === first.term, 'the link of a follower causes no election', facts)
    assert(!(wasOnProbation && probe.isLeading), 'the leadership stays away from a bad link', facts)
    assert(
      !(verdictTerm === probe.term && probe.isReady),
      'a member that has learned of its bad link is not ready again',
      facts,
    )
  }
}

/** Requires that `status` names no link but the victim's. Returns whether it names one, and no longer counts the victim. */
export function judgeReport(
  victimId: number,
  { verdict, margin, findings, reasons }: Pick<GroupVerdict, 'verdict' | 'margin' | 'findings' | 'reasons'>,
): boolean {
  const links = findings.flatMap((one): number[][] => {
    if (one.code === 'link-down') return one.peerIds.map((peerId) => [one.memberId, peerId])
    return one.code === 'link-impaired' ? [[one.memberId, one.peerId]] : []
  })
  assert(
    links.every((ends) => ends.includes(victimId)),
    'status names no sound link',
    { reasons },
  )
  return links.length > 0 && verdict === 'degraded' && margin === 0
}
