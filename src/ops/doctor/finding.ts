/** The result of one check of `doctor`, and its text. Pure. */
import { countText } from '../format.ts'

export type Check =
  | 'config'
  | 'name'
  | 'port'
  | 'peer'
  | 'member'
  | 'nameServer'
  | 'failover'
  | 'clock'
  | 'directory'
  | 'fsync'
  | 'space'
  | 'descriptors'
  | 'memory'

/** `failure`: the member will not work correctly. `warning`: it works with a risk, or the check was not possible. */
export type Level = 'ok' | 'warning' | 'failure'

export interface Finding {
  readonly check: Check
  readonly level: Level
  /** The address, host or path that was checked. */
  readonly subject: string
  readonly message: string
  /** What to do. Rule: empty only if the level is `ok`. */
  readonly advice: string
}

/** Builds the findings of one check of one subject. */
export function about(
  check: Check,
  subject: string,
): {
  readonly ok: (message: string) => Finding
  readonly warning: (message: string, advice: string) => Finding
  readonly failure: (message: string, advice: string) => Finding
} {
  return {
    ok: (message) => ({ check, level: 'ok', subject, message, advice: '' }),
    warning: (message, advice) => ({ check, level: 'warning', subject, message, advice }),
    failure: (message, advice) => ({ check, level: 'failure', subject, message, advice }),
  }
}

/** The most severe level among the findings. */
export function worstLevel(findings: readonly Finding[]): Level {
  return (
    (['failure', 'warning'] as const).find((level) => findings.some((one) => one.level === level)) ?? 'ok'
  )
}

/** A line for each finding with its advice below it, then the totals. */
export function findingsText(findings: readonly Finding[]): string {
  const lines = findings.flatMap(({ check, level, subject, message, advice }) => [
    `${level.padEnd(9)}${check.padEnd(13)}${subject}: ${message}`,
    ...(advice === '' ? [] : [`${' '.repeat(22)}-> ${advice}`]),
  ])
  const total = (level: Level): string =>
    countText(findings.filter((one) => one.level === level).length, level)
  return [
    ...lines,
    '',
    `${countText(findings.length, 'check')}: ${total('failure')}, ${total('warning')}`,
  ].join('\n')
}

/** The advice for a call that TLS or access control has stopped. */
export const ACCESS_ADVICE =
  "give credentials and the cluster's CA certificate, for example with --profile FILE"
