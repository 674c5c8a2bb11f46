/** Merges the members' events and terms, so that what several members observed appears once. Pure. */
import type { ClusterEvent, LeaderTerm } from '../../rpc/generated/monitor-types.ts'
import type { EventType } from './event-types.ts'
import { type MemberEvent, type MemberRecords, type TermRecord, TERMS_MAX } from './records.ts'

/** Members notice the same change of a connection within this time. */
const SAME_INCIDENT_MS = 10_000

/**
 * The events that several members record. Two events are merged if their `kind` and `field` match and they are at most
 * `withinMs` apart.
 */
const SHARED: ReadonlyMap<string, { kind: string; field: string; withinMs: number }> = new Map(
  (
    [
      ['leaderElected', 'leader', 'term', Number.POSITIVE_INFINITY],
      ['leadershipTransferred', 'leader', 'term', Number.POSITIVE_INFINITY],
      ['membershipChanged', 'membership', 'index', Number.POSITIVE_INFINITY],
      ['leaderLost', 'leaderLost', 'term', SAME_INCIDENT_MS],
      ['peerLost', 'peerLost', 'peer', SAME_INCIDENT_MS],
      ['peerBack', 'peerBack', 'peer', SAME_INCIDENT_MS],
      ['groupUnavailable', 'groupUnavailable', 'brokerGroup', SAME_INCIDENT_MS],
      ['groupAvailable', 'groupAvailable', 'brokerGroup', SAME_INCIDENT_MS],
    ] satisfies [EventType, string, string, number][]
  ).map(([type, kind, field, withinMs]) => [type, { kind, field, withinMs }]),
)

type Merged = MemberEvent & { readonly group: string; members: number[] }

/** Newest first. A shared event has the time of its first observer. */
export function mergeEvents(members: readonly MemberRecords[]): ClusterEvent[] {
  const all = members
    .flatMap(({ group, id, events }) => events.map((event) => ({ group, id, event })))
    .sort((a, b) => a.event.timeMs - b.event.timeMs)
  const merged: Merged[] = []
  const latest = new Map<string, Merged>()
  for (const { group, id, event } of all) {
    const shared = SHARED.get(event.type)
    const key = shared && `${group}\n${shared.kind}\n${event.fields[shared.field]}`
    const first = key === undefined ? undefined : latest.get(key)
    const withinMs = shared?.withinMs ?? 0
    const isRepeat = first?.members.includes(id) === true && Number.isFinite(withinMs)
    if (first === undefined || isRepeat || event.timeMs - first.timeMs > withinMs) {
      const own = { ...event, group, members: [id] }
      merged.push(own)
      if (key !== undefined) latest.set(key, own)
      continue
    }
    first.members = [...new Set([...first.members, id])].sort((a, b) => a - b)
    // Only the winner knows why its election began.
    if ('cause' in event.fields) Object.assign(first, event, { timeMs: first.timeMs })
  }
  return merged.reverse()
}

/** By group, then oldest first; at most `TERMS_MAX` for each group. */
export function mergeTerms(members: readonly MemberRecords[]): LeaderTerm[] {
  return [...new Set(members.map(({ group }) => group))].sort().flatMap((group) => {
    const byTerm = new Map<number, TermRecord[]>()
    for (const { terms } of members.filter((member) => member.group === group)) {
      for (const record of terms) {
        byTerm.set(record.term, [...(byTerm.get(record.term) ?? []), record])
      }
    }
    const terms = [...byTerm]
      .sort(([a], [b]) => a - b)
      .slice(-TERMS_MAX)
      .map(([term, observations]) => termOf(group, term, observations))
    // A member that is cut off learns late that a term is over. A failed candidacy does not end a leader's term.
    return terms.map((term, at) => {
      const next = terms.slice(at + 1).find(({ leaderId }) => leaderId !== 0 || term.leaderId === 0)
      if (next === undefined) return term
      return { ...term, endMs: Math.max(term.startMs, Math.min(term.endMs ?? next.startMs, next.startMs)) }
    })
  })
}

function termOf(group: string, term: number, all: readonly TermRecord[]): LeaderTerm {
  const leaderId = Math.max(...all.map((one) => one.leaderId))
  const observations = all.filter((one) => one.leaderId === leaderId)
  const ends = observations.flatMap(({ endMs }) => endMs ?? [])
  return {
    group,
    term,
    leaderId,
    startMs: Math.min(...observations.map(({ startMs }) => startMs)),
    ...(ends.length === observations.length && { endMs: Math.max(...ends) }),
    cause: observations.find(({ cause }) => cause !== '')?.cause ?? '',
  }
}
