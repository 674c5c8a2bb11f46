/** Collects the links that carry heartbeats but too little data, from the reports of both their ends. Pure. */
import type { Finding } from '../../findings/finding.ts'
import { type BrokenLink, type MemberFacts, subjectOf } from '../status-facts.ts'

export interface ImpairedLink extends BrokenLink {
  readonly bytesPerSecond: number
}

/** One entry for each impaired direction between two of `members`. */
export function impairedLinksOf(members: readonly MemberFacts[]): ImpairedLink[] {
  return members.flatMap((from) =>
    members.flatMap((to) => {
      const bytesPerSecond =
        to.status?.peers.find(({ id }) => id === from.id)?.impairedInboundBytesPerSecond ??
        from.status?.peers.find(({ id }) => id === to.id)?.impairedOutboundBytesPerSecond
      return bytesPerSecond === undefined ? [] : { from: from.id, to: to.id, bytesPerSecond }
    }),
  )
}

export function impairedLinkFindings(members: readonly MemberFacts[]): Finding[] {
  return impairedLinksOf(members).map(({ from, to, bytesPerSecond }) => ({
    code: 'link-impaired',
    memberId: from,
    peerId: to,
    bytesPerSecond,
  }))
}

/** The members that answer and are on probation, although no link of theirs is impaired now. */
export function probationFindings(members: readonly MemberFacts[]): Finding[] {
  const impaired = impairedLinksOf(members).flatMap(({ from, to }) => [from, to])
  const onProbation = members.flatMap(({ status }) => status?.peers.filter((peer) => peer.onProbation) ?? [])
  return members
    .filter(({ id, status }) => status !== undefined && !impaired.includes(id))
    .filter(({ id }) => onProbation.some((peer) => peer.id === id))
    .map((member) => ({ code: 'member-on-probation', ...subjectOf(member) }))
}
