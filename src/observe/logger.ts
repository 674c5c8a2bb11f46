/**
 * The `Logger` port over pino: one line of JSON for each event, in a file or on standard error. Lines are
 * written without waiting; what is still in memory is written when the process exits.
 */
import { pino, stdSerializers, stdTimeFunctions } from 'pino'
import type { LogLevel } from '../config/config.ts'
import type { Logger } from '../base/ports.ts'
import { LogOutput } from './log-output.ts'
import { isJournalConnected, withPriority } from './systemd-journal.ts'

const outputs: LogOutput[] = []
/**
 * What JSON leaves unescaped although it can forge or hide text in a terminal: DEL, the C1 controls, the bidirectional
 * controls and the Unicode line separators. They can occur only inside strings, so escaping keeps a line valid JSON.
 */
const TERMINAL_CONTROLS = /[\u007f-\u009f\p{Bidi_Control}\u2028\u2029]/gu

/** Where the lines go and which. */
export interface LoggerOptions {
  readonly level: LogLevel
  /** The path of a file to append to, made with its folder; `undefined` is standard error. */
  readonly file: string | undefined
  /** Fields of every line, for example `node` and `group`. */
  readonly fields: Readonly<Record<string, unknown>>
}

/** An open log. Flushing writes what is in memory before it returns. */
export interface OpenLogger {
  readonly logger: Logger
  readonly flush: () => void
  /** Which lines are written from now on, of this logger and of all its children. */
  readonly setLevel: (level: LogLevel) => void
  /** Opens the file again by its path, after log rotation. If that fails, the old file stays in use. */
  readonly reopen: (onFailure: (error: unknown) => void) => void
  /** Ends all logs of this process. Resolves with false if a write still hangs after `msMax`. */
  readonly sealAll: (msMax: number) => Promise<boolean>
}

/** Opens a log. Throws the error of the operating system when the file cannot be opened. */
export function openLogger(options: LoggerOptions): OpenLogger {
  const { level, file, fields } = options
  const output = new LogOutput(file, (lines) => logger.error({ lines }, 'log lines dropped'))
  outputs.push(output)
  const flush = (): void => output.flush()
  process.once('exit', flush)
  let least = LEVELS[level]
  const isJournal = file === undefined && isJournalConnected()
  const write = (line: string): void => {
    const text = line.replace(TERMINAL_CONTROLS, escaped)
    output.write(isJournal ? withPriority(levelOf(text), text) : text)
  }
  const logger = pino(
    {
      level: 'debug',
      // A child of pino has a level of its own: what is written is decided here, for all at once.
      hooks: {
        logMethod(args, method, number) {
          if (number >= least) method.apply(this, args)
        },
      },
      base: { pid: process.pid, ...fields },
      timestamp: stdTimeFunctions.isoTime,
      serializers: { err: stdSerializers.err, error: errorText },
      formatters: { level: (label) => ({ level: label }) },
    },
    { write },
  )
  const setLevel = (to: LogLevel): void => {
    least = LEVELS[to]
  }
  return { logger, flush, setLevel, sealAll, reopen: (onFailure) => output.reopen(onFailure) }
}

/** One sentence for each log of this process that cannot be written. */
export function logOutputWarnings(): string[] {
  return outputs.flatMap(({ warning }) => warning ?? [])
}

export function droppedLogLines(): number {
  return outputs.reduce((sum, { droppedLines }) => sum + droppedLines, 0)
}

async function sealAll(msMax: number): Promise<boolean> {
  return !(await Promise.all(outputs.map((output) => output.seal(msMax)))).includes(false)
}

/** As pino numbers them. */
const LEVELS: Readonly<Record<LogLevel, number>> = { debug: 20, info: 30, warn: 40, error: 50 }

/** pino writes the level first. */
function levelOf(line: string): LogLevel {
  return (
    (['debug', 'warn', 'error'] as const).find((level) => line.startsWith(`{"level":"${level}"`)) ?? 'info'
  )
}

/** Errors in the field `error` keep their stack; texts stay texts. */
function errorText(error: unknown): unknown {
  return error instanceof Error ? stdSerializers.err(error) : error
}

function escaped(character: string): string {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`
}
