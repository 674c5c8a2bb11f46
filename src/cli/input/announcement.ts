/** Says how many unconsumed messages a command ends before it does, also where it asks no question. */
import { BrokerError } from '../../base/errors.ts'
import { escapeLineBreaks } from '../output/control-characters.ts'
import { note } from '../output/terminal.ts'
import { confirmDeletion, type ConfirmOptions, confirmOnTerminal, isAsked } from './confirmation.ts'

export interface Preview {
  readonly lines: readonly string[]
  /** The number of unconsumed messages; `undefined` if the members do not report it. */
  readonly unconsumed: number | undefined
}

/** The object of a deletion, such as `session "a" with 2 unacknowledged messages`. */
export interface Deletion extends Pick<Preview, 'unconsumed'> {
  readonly what: string
}

/** What the output of `--json` has in place of the preview. The field is absent unless it is known and above 0. */
export interface Announced {
  readonly unconsumedMessages?: number
}

/** Asks as `confirmOnTerminal` does, and otherwise only shows the preview. Returns `undefined` if the user declines. */
export async function announceAndConfirm(
  options: ConfirmOptions,
  question: string,
  preview: () => Promise<Preview | undefined>,
): Promise<Announced | undefined> {
  if (!isAsked(options)) return announce(options, preview)
  return (await confirmOnTerminal(options, question, async () => (await preview())?.lines)) ? {} : undefined
}

/** Asks as `confirmDeletion` does, and with `--yes` only says what is deleted. Returns `undefined` if the user declines. */
export async function announceDeletion(
  options: ConfirmOptions,
  describe: () => Promise<Deletion>,
): Promise<Announced | undefined> {
  if (options.yes !== true) return (await confirmDeletion((await describe()).what)) ? {} : undefined
  return announce(options, async () => {
    const { what, unconsumed } = await describe()
    return { lines: [`Deleting ${what}.`], unconsumed }
  })
}

/** A preview that fails does not stop the command, which reports its own errors. */
async function announce(
  { json }: ConfirmOptions,
  preview: () => Promise<Preview | undefined>,
): Promise<Announced> {
  const { exitCode } = process
  const found = await preview().catch((error: unknown): Preview | undefined => {
    if (!(error instanceof BrokerError)) throw error
    if (error.code.endsWith('_NOT_FOUND')) return undefined
    return { lines: [`What will be lost cannot be shown: ${error.message}`], unconsumed: undefined }
  })
  // A preview that lacks a broker group sets the exit code, which must reflect only the command itself.
  process.exitCode = exitCode
  const { lines = [], unconsumed = 0 } = found ?? {}
  if (json !== true) for (const line of lines) note(escapeLineBreaks(line))
  return unconsumed > 0 ? { unconsumedMessages: unconsumed } : {}
}
