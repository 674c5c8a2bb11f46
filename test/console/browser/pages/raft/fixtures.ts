/** Builds the status of a broker group from a short description of its members. */
import type { MemberStatus } from '../../../../../src/rpc/generated/admin-types.ts'
import type { BrokerGroupStatus } from '../../../../../src/rpc/generated/monitor-types.ts'

export interface Scene {
  readonly count: number
  /** By default member 1, in term 2. */
  readonly leaderId?: number
  /** Members that do not answer. */
  readonly silent?: readonly number[]
  /** Broken connections, as `1>2`. */
  readonly down?: readonly string[]
  readonly views?: Readonly<Record<number, Partial<MemberStatus>>>
  readonly roles?: Readonly<Record<number, 'learner' | 'leaving'>>
}

export function groupOf(scene: Scene): BrokerGroupStatus {
  const { count, leaderId = 1, silent = [], down = [], views = {}, roles = {} } = scene
  const ids = Array.from({ length: count }, (_, at) => at + 1)
  const others = (id: number): number[] => ids.filter((other) => other !== id)
  const statusOf = (id: number): MemberStatus =>
    ({
      id,
      role: id === leaderId ? 'leader' : 'follower',
      term: 2,
      leaderId,
      lastIndex: 100,
      durableIndex: 100,
      commitIndex: 100,
      appliedIndex: 100,
      members: ids.map((one) => ({ id: one, role: roles[one] ?? 'voter', joining: false })),
      peers: others(id).map((one) => ({ id: one, ...(id === leaderId && { matchIndex: 90 + one }) })),
      ...views[id],
    }) as MemberStatus
  const stateOf = (from: number, to: number): string => {
    if (silent.includes(from)) return 'unknown'
    return down.includes(`${from}>${to}`) ? 'down' : 'up'
  }
  return {
    group: 'g0',
    clusterId: 'test',
    state: '',
    verdict: 'healthy',
    summary: '',
    reasons: [],
    warnings: [],
    securityNotes: [],
    advice: [],
    leaderId,
    term: 2,
    margin: 1,
    members: ids.map((id) => ({
      id,
      endpoint: `10.0.0.${id}:8081`,
      ...(silent.includes(id) ? { error: 'no answer' } : { error: '', status: statusOf(id), lag: 0 }),
    })),
    links: ids.flatMap((from) =>
      others(from).map((to) => ({ from, to, state: stateOf(from, to), reason: '' })),
    ),
  }
}
