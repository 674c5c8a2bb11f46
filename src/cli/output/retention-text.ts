/** Sentences about retention for `status` and `group describe`. */
import type { RetentionLosses, RetentionStatus } from '../../rpc/generated/admin-types.ts'
import { countText, listText } from '../../ops/format.ts'
import { cliCommand } from '../../ops/program-path.ts'

/** The losses, if any. They do not change the verdict: the broker group works as configured. */
export function retentionLines(status: RetentionStatus | null): string[] {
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
  return lines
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
