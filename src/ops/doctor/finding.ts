/** The result of one check of `doctor`. Pure. */

export type Check =
  | 'config'
  | 'name'
  | 'port'
  | 'peer'
  | 'frames'
  | 'member'
  | 'nameServer'
  | 'failover'
  | 'clock'
  | 'directory'
  | 'fsync'
  | 'space'
  | 'encryption'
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

/** The advice for a call that TLS or access control has stopped. */
export const ACCESS_ADVICE =
  "give credentials and the cluster's CA certificate, for example with --profile FILE"
