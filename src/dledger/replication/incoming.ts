/** Converts a peer's message into input for the Raft core, splitting and verifying the records of an append. */
import type { LogIndex, Term } from '../../base/brand.ts'
import type { InMessage } from '../../raft/types.ts'
import { parseHeader } from '../log/files/record-codec.ts'
import type { LogStore } from '../log/log-store.ts'
import { decodeRaft } from '../peers/index.ts'

/** An append of `term` whose record at `index` has the term of the local record, but other bytes. */
export interface ForeignAppend {
  readonly type: 'foreign'
  readonly term: Term
  readonly index: LogIndex
}

/**
 * Returns the Raft message in a frame body, or the reason for refusing it. The records are views of `body`, which must
 * not change afterwards. Returns `null` for an append that is dropped for lack of room. `hasRoom` gets the size of the
 * append, and an estimate of that size together with the committed entries that follow it.
 */
export function decodeIncoming(
  log: LogStore,
  body: Uint8Array,
  hasRoom: (bytes: number, backlogBytes: number) => boolean = () => true,
): InMessage | ForeignAppend | string | null {
  const decoded = decodeRaft(body)
  if (decoded.type === 'refused') return decoded.reason
  const { message } = decoded
  if (message.type !== 'append') return message
  const { records, count, term, prevIndex, prevTerm, commitIndex, round } = message
  const appends = Math.max(1, (commitIndex - prevIndex) / count)
  if (count > 0 && !hasRoom(records.byteLength, appends * records.byteLength)) return null
  const accepted = log.acceptRecords(records, prevTerm)
  if (accepted.type === 'refused') {
    const first = parseHeader(records)
    // A deposed leader can fill a queued append from its successor's log. A record of these two terms must still fit.
    const isForeign =
      first.type === 'ok' &&
      (first.header.term === prevTerm || first.header.term === term) &&
      first.header.index === prevIndex + 1 &&
      log.differsAt(prevIndex, prevTerm, first.header.chain)
    return isForeign ? { type: 'foreign', term, index: prevIndex } : `an append: ${accepted.reason}`
  }
  if (accepted.records.length !== count) return 'the record count of an append does not match its header'
  for (const record of accepted.records) {
    if (record.index > log.lastIndex) break
    if (log.differsAt(record.index, record.term, record.headerCrc))
      return { type: 'foreign', term, index: record.index }
  }
  const entries = accepted.records.map((record) => ({
    index: record.index,
    term: record.term,
    payload: record,
  }))
  return { type: 'append', term, prevIndex, prevTerm, commitIndex, round, entries }
}
