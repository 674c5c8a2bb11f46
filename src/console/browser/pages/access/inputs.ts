/** Turns the text of the forms into request fields. Invalid input throws BAD_REQUEST. */
import { resourcesOf } from '../../../../base/text/display-names.ts'
import { SECRET_GRACE_MS_MAX } from '../../../../base/access/access-limits.ts'
import type { Action, Decision } from '../../../../base/access/access.ts'
import { parseSelector, selectorText } from '../../../../base/access/access-text.ts'
import { parseDurationMs } from '../../../../base/text/human-input.ts'
import type { AclEntry } from '../../../../rpc/generated/access-types.ts'
import { ApiError } from '../../kit/index.ts'
import { t } from './strings.ts'

/** As many as `dledger-cli user create` generates. */
const SECRET_BYTES = 24

export interface EntryForm {
  readonly resource: string
  readonly actions: readonly Action[]
  readonly sources: string
  readonly decision: Decision
}

/** A random secret key in hexadecimal. */
export function generateSecret(): string {
  const bytes = crypto.getRandomValues(new Uint8Array(SECRET_BYTES))
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('')
}

/** A grace period such as `24h`, in milliseconds. */
export function parseGraceMs(text: string): number {
  const ms = parseDurationMs(text.trim())
  if (ms === undefined || ms > SECRET_GRACE_MS_MAX) throw new ApiError('BAD_REQUEST', t.graceInvalid)
  return Math.ceil(ms)
}

/** A list of only commas is refused: read as an empty list, it would match every source. */
export function parseEntry({ resource, actions, sources, decision }: EntryForm): AclEntry {
  const selector = parseSelector(resource.trim())
  if (actions.length === 0) throw new ApiError('BAD_REQUEST', t.noAction)
  const sourceIps = sources.trim() === '' ? [] : sources.split(/[,，]/).map((source) => source.trim())
  if (sourceIps.includes('')) throw new ApiError('BAD_REQUEST', t.emptySource)
  return { resource: selectorText(selector), actions, sourceIps, decision }
}

/** The entry that saving `form` would replace. */
export function replacedEntry(form: EntryForm, entries: readonly AclEntry[]): AclEntry | undefined {
  try {
    const resources = resourcesOf(form.resource.trim()).map((one) => selectorText(parseSelector(one)))
    return entries.find((entry) => resources.includes(entry.resource) && entry.decision === form.decision)
  } catch {
    return undefined
  }
}
