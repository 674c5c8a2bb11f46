/** Asks the table whether a command may act. Rule: these commands refuse a state, and advise, in no other way. */
import { broken } from '../../base/assert.ts'
import { BrokerError, type ErrorCode, messageOf, type Outcome } from '../../base/errors.ts'
import { type Advice, type Flags, optionTexts } from '../../health/advice/next-step.ts'
import type { Asked } from '../../health/advice/options.ts'
import type { Situation, Verb } from '../../health/advice/situation.ts'
import { ruling, type Ruling } from '../../health/advice/table.ts'
import { cliCommand, serverCommand } from '../program-path.ts'

export interface Intent extends Asked {
  readonly verb: Verb
}

/** The end of a command, with the row that says how to continue. */
export class AdvisedError extends BrokerError {
  readonly advice: Advice
  /** The message without the advice. */
  readonly fact: string

  constructor(
    code: ErrorCode,
    fact: string,
    advice: Advice,
    options: { readonly cause?: unknown; readonly outcome?: Outcome } = {},
  ) {
    super(code, `${fact}\n${adviceText(advice)}`, options)
    this.advice = advice
    this.fact = fact
  }
}

/** A step that cannot continue. The command that runs the step asks the table with `situation`. */
export class StalledError extends BrokerError {
  readonly situation: Situation

  constructor(code: ErrorCode, message: string, situation: Situation, cause?: unknown) {
    super(code, message, { cause })
    this.situation = situation
  }
}

export function intentOf(
  verb: Verb,
  request: {
    readonly directory: string
    readonly brokerGroup?: string
    readonly withoutSite?: string
    readonly withoutHost?: readonly string[]
  },
): Intent {
  const { directory, withoutSite, withoutHost = [] } = request
  const absences: Flags = {
    ...(withoutHost.length > 0 && { 'without-host': withoutHost.join(',') }),
    ...(withoutSite !== undefined && { 'without-site': withoutSite }),
  }
  return { verb, directory, group: request.brokerGroup, absences }
}

/** Throws `AdvisedError` if a row refuses the command in any of `situations`. */
export function admit(intent: Intent, ...situations: Situation[]): void {
  const found = ruling(intent, situations)
  if (found !== undefined) throw refusalOf(intent, found)
}

/** As `admit`, for a situation in which the caller cannot continue. */
export function reject(intent: Intent, ...situations: Situation[]): never {
  throw refusalOf(intent, ruling(intent, situations) ?? broken('a row refuses this situation'))
}

/** The error of a command that has failed at work. It gets the advice for `situations`, or else that for a failed step. */
export function failure(
  intent: Intent,
  { code, message, cause, outcome }: BrokerError,
  situations: readonly Situation[] = [],
): AdvisedError {
  const failed: Situation = { progress: { is: 'failed', fact: message } }
  const found = ruling(intent, [...situations, failed]) ?? broken('every failure has a row')
  return new AdvisedError(code, message, found.advice, { cause, outcome })
}

/** The error of `operation`, which `cause` has interrupted. */
export function unfinished(operation: string, cause: unknown): BrokerError {
  return new BrokerError('INCOMPLETE', `${messageOf(cause)}\n${operation} is unfinished.`, { cause })
}

/** Refuses an input that is wrong in any state of the deployment, such as a certificate. */
export function refuseInput(reason: string): never {
  throw new BrokerError('ILLEGAL_OPERATION', `nothing was changed: ${reason}`)
}

export function adviceText({ code, options }: Advice): string {
  const texts = optionTexts(options, { cli: cliCommand(), server: serverCommand() })
  const lines = texts.map((text, at) => `  ${at === 0 ? 'Next' : 'Or'}: ${text}.`)
  return [...lines, `  See "${code}" in docs/operating/runbook.md#refused-commands.`].join('\n')
}

/** The site commands stop members before they can read their logs, so only the other commands have changed nothing. */
function refusalOf({ verb }: Intent, { row, facts, advice }: Ruling): AdvisedError {
  const start = verb === 'failover' || verb === 'return' ? '' : 'nothing was changed: '
  return new AdvisedError(row.error ?? 'ILLEGAL_OPERATION', start + facts.join(': '), advice)
}
