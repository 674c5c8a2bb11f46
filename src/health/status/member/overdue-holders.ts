/** Describes, on the leader, who holds overdue messages, and warns before they cause a loss or a refusal. Reads only memory. */
import type { Problem } from '../../../base/health/problems.ts'
import { LIMIT_WARNING_SHARE } from '../../../base/limits.ts'
import { bytesText } from '../../../base/text/byte-text.ts'
import { type Broker, type Holder, SPARED_SEGMENT_SHARE } from '../../../broker/api/lifecycle.ts'
import { type MachineView, NEVER } from '../../../broker/api/state.ts'
import type { OverdueHolder, OverdueStatus } from '../../../rpc/generated/admin-types.ts'

const HOLDERS_NAMED_MAX = 5

/** `undefined` if nothing is overdue. */
export function overdueStatus({
  machine,
  retention,
  time,
}: Pick<Broker, 'machine' | 'retention' | 'time'>): OverdueStatus | undefined {
  const { account } = retention.overdue
  const transactions = transactionHolders(machine, retention)
  const holderCount = account.holdings.length + transactions.length
  if (holderCount === 0) return undefined
  const readers = account.holdings
    .slice(0, HOLDERS_NAMED_MAX)
    .map(({ holder, messages, bytes, isAbsent }) => ({
      ...namesOf(machine, holder),
      messages,
      bytes: Math.round(bytes),
      isAbsent,
      ...(holder.progressedAt !== NEVER && {
        idleMs: Math.max(0, Math.round(time.timeWithLeader() - holder.progressedAt)),
      }),
    }))
  return {
    bytes: transactions.reduce((sum, { bytes }) => sum + bytes, account.bytes),
    holderCount,
    holders: [...readers, ...transactions]
      .sort((one, other) => other.bytes - one.bytes)
      .slice(0, HOLDERS_NAMED_MAX),
  }
}

/** The quota, which also counts the overdue messages of progressing holders, has its warning in `count-limits.ts`. */
export function overdueWarnings({ retention, groupSpace, diskGuard, log }: Broker): Problem[] {
  const { absentBytes, chargedByTopic } = retention.overdue.account
  const { segmentBytes } = log.retained.span
  const loss = `absent holders of overdue messages then lose the oldest part of their backlog of ${bytesText(Math.round(absentBytes))}`
  const warning = (text: string, space: string): Problem[] => [
    { code: 'overdue-space', text: `${text}: let the holders catch up, release their messages, or ${space}` },
  ]
  const effects = [
    ...(absentBytes > SPARED_SEGMENT_SHARE * segmentBytes ? [loss] : []),
    ...(chargedByTopic.values().some((bytes) => bytes >= segmentBytes)
      ? ['sends to the topics of slow holders of overdue messages are then refused']
      : []),
  ]
  const spareBytes = Math.max(0, Math.floor(groupSpace.spareBytes))
  if (effects.length > 0 && spareBytes < (1 - LIMIT_WARNING_SHARE) * diskGuard.totalBytes)
    return warning(
      `a disk has ${bytesText(spareBytes)} left until space is short; ${effects.join(', and ')}`,
      'add space',
    )
  const { budgetBytes } = retention.limit
  if (absentBytes < LIMIT_WARNING_SHARE * budgetBytes) return []
  return warning(
    `retention.bytes leaves ${bytesText(budgetBytes)} for absent readers once the log is full; ${loss}`,
    'raise that limit',
  )
}

/** The fields from which `remedyFor` finds the command that releases a holder's messages. */
export function namesOf(
  view: MachineView,
  { kind, name, topicId }: Pick<Holder, 'kind' | 'name' | 'topicId'>,
): Pick<OverdueHolder, 'kind' | 'name' | 'topic' | 'jmsSubscriptionId'> {
  const topic = view.topicById(topicId)?.name
  const group = kind === 'subscription' ? view.group(name) : undefined
  const durable = group && view.amqp.byGroup.get(group.id)
  return {
    kind,
    ...(name !== '' && { name }),
    ...(topic !== undefined && { topic }),
    ...(durable !== undefined && { jmsSubscriptionId: durable.id }),
  }
}

/** One holder for each topic. Nobody decides a parked transaction in time, so it counts as absent. */
function transactionHolders(view: MachineView, retention: Broker['retention']): OverdueHolder[] {
  const byTopic = Map.groupBy(retention.overdueTransactions, ({ topicId }) => topicId)
  return Array.from(byTopic, ([topicId, parked]) => ({
    kind: 'transactions',
    topic: view.topicById(topicId)?.name ?? '',
    messages: parked.length,
    bytes: parked.reduce((sum, { size }) => sum + size, 0),
    isAbsent: true,
  }))
}
