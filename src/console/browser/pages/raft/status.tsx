/** The cluster's status, and the words and badges for verdicts and roles. The Overview page uses them too. */
import type { JSX } from 'preact'
import type { AdvisedStatus, clusterStatusView } from '../../../server/views/cluster.ts'
import type { BrokerGroupStatus } from '../../../../rpc/generated/monitor-types.ts'
import { Badge, strings, type Tone, view } from '../../kit/index.ts'
import type { Node, Role } from './topology.ts'

export const roleNames = strings({
  en: {
    leader: 'Leader',
    staleLeader: 'Stale leader',
    follower: 'Follower',
    learner: 'Learner',
    standby: 'Standby',
    candidate: 'Candidate',
    preCandidate: 'Pre-candidate',
    refused: 'Refused',
    silent: 'No answer',
    joining: 'joining',
    leaving: 'leaving',
  },
  zh: {
    leader: 'Leader',
    staleLeader: '过期 Leader',
    follower: 'Follower',
    learner: 'Learner',
    standby: '备用',
    candidate: '候选者',
    preCandidate: '预候选者',
    refused: '已被拒绝',
    silent: '无应答',
    joining: '加入中',
    leaving: '退出中',
  },
})

const t = strings({
  en: {
    healthy: 'Healthy',
    degraded: 'Degraded',
    'refusing sends': 'Refusing sends',
    'no leader': 'No leader',
    unreachable: 'Unreachable',
    draining: 'Draining',
    answering: (count: number, all: number) =>
      `${count} of ${all} member${all === 1 ? '' : 's'} answer${count === 1 ? 's' : ''}.`,
    leads: (id: number, term: number, margin: number) =>
      ` Member ${id} leads in term ${term}. ${margin === 0 ? 'One more failure can stop writes.' : `Writes survive ${margin} more failure${margin === 1 ? '' : 's'}.`}`,
    noLeader: ' No leader is known from here.',
  },
  zh: {
    healthy: '健康',
    degraded: '降级',
    'refusing sends': '拒绝发送',
    'no leader': '无 Leader',
    unreachable: '不可达',
    draining: '排空中',
    answering: (count, all) => `${all} 个成员中有 ${count} 个应答。`,
    leads: (id, term, margin) =>
      `成员 ${id} 是任期 ${term} 的 Leader。${margin === 0 ? '再有一个成员故障就可能无法写入。' : `还可容忍 ${margin} 个成员故障。`}`,
    noLeader: '从此成员看不到 Leader。',
  },
})

/** From good to bad. */
const VERDICTS = ['healthy', 'degraded', 'refusing sends', 'no leader', 'unreachable'] as const
const ROLE_TONES: Readonly<Record<Role, Tone>> = {
  leader: 'info',
  staleLeader: 'warn',
  follower: 'neutral',
  learner: 'neutral',
  standby: 'neutral',
  candidate: 'warn',
  preCandidate: 'warn',
  refused: 'bad',
  silent: 'bad',
}

export function loadStatus(signal?: AbortSignal): Promise<AdvisedStatus> {
  return view<typeof clusterStatusView>('cluster-status', {}, signal)
}

export function verdictName(verdict: string): string {
  const known = VERDICTS.find((one) => one === verdict)
  return known === undefined ? verdict : t[known]
}

export function verdictTone(verdict: string): 'good' | 'warn' | 'bad' {
  if (verdict === 'healthy') return 'good'
  return verdict === 'degraded' ? 'warn' : 'bad'
}

/** Groups with the same verdict keep their order. */
export function worstFirst(groups: readonly BrokerGroupStatus[]): BrokerGroupStatus[] {
  const rank = ({ verdict }: BrokerGroupStatus): number => VERDICTS.findIndex((one) => one === verdict)
  return groups.toSorted((a, b) => rank(b) - rank(a))
}

/** The facts of `summary` in the current language. */
export function summaryText({ members, leaderId, term, margin }: BrokerGroupStatus): string {
  const answering = t.answering(members.filter(({ status }) => status !== undefined).length, members.length)
  return answering + (leaderId === 0 ? t.noLeader : t.leads(leaderId, term, margin))
}

/** For example `Learner · joining`. */
export function roleText({ role, membership }: Node): string {
  return membership === 'joining' || membership === 'leaving'
    ? `${roleNames[role]} · ${roleNames[membership]}`
    : roleNames[role]
}

export function VerdictBadge({ group }: { readonly group: BrokerGroupStatus }): JSX.Element {
  return (
    <>
      <Badge tone={verdictTone(group.verdict)} hasDot>
        {verdictName(group.verdict)}
      </Badge>
      {group.state === 'draining' && <Badge>{t.draining}</Badge>}
    </>
  )
}

export function RoleBadge({ node }: { readonly node: Node }): JSX.Element {
  return <Badge tone={ROLE_TONES[node.role]}>{roleText(node)}</Badge>
}
