/** The file of named contexts. It refers to profiles by their paths, so it holds no secret. */
import { existsSync, mkdirSync, realpathSync, renameSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { z } from 'zod'
import { BrokerError, messageOf } from '../../base/errors.ts'
import { nearest } from '../../base/text/suggest.ts'
import { readConfigText } from '../../config/config-text.ts'
import { UsageError } from '../../ops/exit-codes.ts'

const TEXT = z.string().min(1)
const CONTEXT = z.union([
  z.strictObject({ name: TEXT, profile: TEXT }),
  z.strictObject({ name: TEXT, endpoints: TEXT }),
])
const CONTEXTS = z.strictObject({
  version: z.literal(1),
  current: TEXT.nullable(),
  contexts: z.array(CONTEXT),
})

export type Context = z.output<typeof CONTEXT>
export type Contexts = z.output<typeof CONTEXTS>

/** A missing file has no contexts. Throws CONFIG_INVALID. */
export function readContexts(file: string): Contexts {
  if (!existsSync(file)) return { version: 1, current: null, contexts: [] }
  const text = readConfigText(file, 'contexts file')
  try {
    return CONTEXTS.parse(JSON.parse(text))
  } catch (cause) {
    const reason = cause instanceof z.ZodError ? z.prettifyError(cause) : 'it is not JSON'
    throw new BrokerError('CONFIG_INVALID', `the contexts file ${file} is invalid: ${reason}`)
  }
}

/** Replaces the file atomically, because other commands may be reading it. Throws STORAGE_FAILED. */
export function writeContexts(file: string, contexts: Contexts): void {
  try {
    mkdirSync(dirname(file), { recursive: true, mode: 0o700 })
    const target = existsSync(file) ? realpathSync(file) : file
    const temporary = `${target}.${process.pid}`
    writeFileSync(temporary, `${JSON.stringify(contexts, undefined, 2)}\n`, { mode: 0o600, flush: true })
    renameSync(temporary, target)
  } catch (cause) {
    throw new BrokerError('STORAGE_FAILED', `${file} could not be written: ${messageOf(cause)}`, { cause })
  }
}

/** Throws `UsageError` for an unknown name. */
export function contextNamed({ contexts }: Contexts, name: string): Context {
  const context = contexts.find((one) => one.name === name)
  if (context !== undefined) return context
  const meant = nearest(
    name,
    contexts.map((one) => one.name),
  )
  const hint = meant === undefined ? '"context list" shows the names' : `did you mean "${meant}"?`
  throw new UsageError(`context "${name}" does not exist; ${hint}`)
}
