/** Sentences about retention for `status` and `group describe`. */
import { remedyFor } from '../../base/text/holder-remedy.ts'
import type {
  OverdueHolder,
  OverdueStatus,
  RetentionLosses,
  RetentionStatus,
} from '../../rpc/generated/admin-types.ts'
import { bytesText, countText, durationText, listText } from '../../ops/format.ts'
import { cliCommand } from '../../ops/program-path.ts'
import { escapeLineBreaks } from './control-characters.ts'

const HOLDER_KINDS: Readonly<Record<string, string>> = {
  subscription: 'consumer group',
  deadLetters: 'dead letters of consumer group',
  forward: 'forward to topic',
  mqttSession: 'MQTT session',
  mqttShare: 'MQTT share',
  mqttRelay: 'MQTT relay',
  temporaryQueue: 'temporary queue',
  transactions: 'parked transactions',
}
const NAMELESS_KINDS: ReadonlySet<string> = new Set(['mqttRelay', 'transactions'])

/** The losses and the overdue messages, if any. Neither changes the verdict: the broker group works as configured. */
export function retentionLines(status: RetentionStatus | null, rolledBackTransactions = 0): string[] {
  if (status === null) return []
  const lines = lossLines(status.losses)
  if (lines.length > 0 && status.groups.length > 0) {
    lines.push(`Most recently affected: ${listText(status.groups)}. See: ${cliCommand()} group describe NAME`)
  }
  if (status.mqttLost > 0) {
    const latest = new Date(status.mqttLostAtMs).toISOString()
    lines.push(
      `Retention removed ${countText(status.mqttLost, 'undelivered MQTT message')}, most recently at ${latest}. See: ${cliCommand()} mqtt session list --lost`,
    )
  }
  if (rolledBackTransactions > 0)
    lines.push(
      `Retention rolled back ${countText(rolledBackTransactions, 'parked transaction')} since the members started. Their logs have the ids.`,
    )
  return [...lines, ...overdueLines(status.overdue)]
}

function overdueLines(overdue: OverdueStatus | undefined): string[] {
  if (overdue === undefined) return []
  const { bytes, holderCount, holders } = overdue
  const largest = holderCount > holders.length ? ` The largest ${holders.length}:` : ''
  return [
    `Overdue: ${bytesText(bytes)} of messages stay past their retention for ${countText(holderCount, 'holder')}. Absent holders yield when space is short.${largest}`,
    ...holders.flatMap(holderLines).map(escapeLineBreaks),
  ]
}

function holderLines(holder: OverdueHolder): string[] {
  const { kind, name = '(hidden)', topic, messages, bytes, isAbsent, idleMs } = holder
  const who = [HOLDER_KINDS[kind] ?? kind, ...(NAMELESS_KINDS.has(kind) ? [] : [name])].join(' ')
  const place = topic === undefined || kind === 'deadLetters' ? '' : ` in topic ${topic}`
  const absence = idleMs === undefined ? 'absent' : `absent, no progress for ${durationText(idleMs)}`
  const { text, command } = remedyFor(holder)
  return [
    `  ${who}${place}: ${countText(messages, 'message')}, ${bytesText(bytes)}, ${isAbsent ? absence : 'progressing'}`,
    `    ${text}: ${cliCommand()} ${command}`,
  ]
}

/** One sentence about what retention removed unconsumed; none if it removed nothing. */
export function lossLines(losses: RetentionLosses | null): string[] {
  if (losses === null) return []
  const counts = [
    [losses.undelivered, 'undelivered message'],
    [losses.unacknowledged, 'unacknowledged message'],
    [losses.deadLetters, 'unread dead letter'],
  ] as const
  const parts = counts.filter(([count]) => count > 0).map(([count, what]) => countText(count, what))
  if (parts.length === 0) return []
  return [
    `Retention removed ${listText(parts)}, most recently at ${new Date(losses.lastAtMs).toISOString()}.`,
  ]
}
