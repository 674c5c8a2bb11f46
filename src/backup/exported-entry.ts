/** A ledger entry in the file of `site return` and `data export`. A reader of version 1 refuses a file that has such a line. */
import { z } from 'zod'
import { LEDGER_ENTRY_BYTES_MAX } from '../base/limits.ts'
import { checkedValue } from '../config/config-errors.ts'
import { flag, formatVersion, integer } from '../config/value-types.ts'

export const ENTRY_VERSION = 2
const PREVIEW_BYTES_MAX = 256
const WHOLE = integer(0, Number.MAX_SAFE_INTEGER)
const PLACE = z.object({ index: WHOLE, appendedAtMs: WHOLE })
const LINE = PLACE.extend({
  version: formatVersion(ENTRY_VERSION),
  group: z.string().min(1),
  ledger: z.string().min(1),
  /** The ledger's last entry that the cluster has too; zeros if none is known. Only later entries can be resent copies. */
  common: PLACE,
  /** The settings with which `produce --create` creates the ledger. */
  retention: z.object({ entriesMax: WHOLE, bytesMax: WHOLE, ageMsMax: WHOLE, dropOldest: flag }),
  body: z.string(),
})

export type EntryPlace = z.infer<typeof PLACE>
export type EntryOrigin = Omit<z.infer<typeof LINE>, 'version' | 'body'>

export interface ExportedEntry extends EntryOrigin {
  readonly body: Uint8Array
}

export const NO_ENTRY: EntryPlace = { index: 0, appendedAtMs: 0 }

/** `preview` only serves a reader of the file. */
export function entryLine(
  { group, ledger, index, appendedAtMs, common, retention }: EntryOrigin,
  body: Buffer,
): Uint8Array {
  const { entriesMax, bytesMax, ageMsMax, dropOldest } = retention
  const line = {
    version: ENTRY_VERSION,
    group,
    ledger,
    index,
    appendedAtMs,
    common,
    retention: { entriesMax, bytesMax, ageMsMax, dropOldest },
    preview: body.toString('utf8', 0, PREVIEW_BYTES_MAX),
    body: body.toString('base64'),
  }
  return Buffer.from(`${JSON.stringify(line)}\n`)
}

/** Throws an `Error` that names the invalid field. */
export function entryOfLine(json: unknown): ExportedEntry {
  const line = checkedValue(LINE, json)
  const body = Buffer.from(line.body, 'base64')
  // Node's decoder ignores invalid characters.
  if (body.toString('base64') !== line.body) throw new Error('body: not base64')
  if (body.length > LEDGER_ENTRY_BYTES_MAX) throw new Error(`body: more than ${LEDGER_ENTRY_BYTES_MAX} bytes`)
  return { ...line, body }
}
