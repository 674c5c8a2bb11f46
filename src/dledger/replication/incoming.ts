/** Converts a peer's message into input for the Raft core, splitting and verifying the records of an append. */
import type { InMessage } from '../../raft/types.ts'
import type { LogStore } from '../log/log-store.ts'
import { decodeRaft } from '../peers/index.ts'

/**
 * Returns the Raft message in a frame body, or the reason for refusing it. The records are views of `body`, which must
 * not change afterwards. Returns `null` for an append that is dropped for lack of room. `hasRoom` gets the size of the
 * append, and an estimate of that size together with the committed entries that follow it.
 */
export function decodeIncoming(
  log: LogStore,
  body: Uint8Array,
  hasRoom: (bytes: number, backlogBytes: number) => boolean = () => true,
): InMessage | string | null {
  const decoded = decodeRaft(body)
  if (decoded.type === 'refused') return decoded.reason
  const { message } = decoded
  if (message.type !== 'append') return message
  const { records, count, term, prevIndex, prevTerm, commitIndex, round } = message
  const appends = Math.max(1, (commitIndex - prevIndex) / count)
  if (count > 0 && !hasRoom(records.byteLength, appends * records.byteLength)) return null
  const accepted = log.acceptRecords(records, prevTerm)
  if (accepted.type === 'refused') return `an append: ${accepted.reason}`
  if (accepted.records.length !== count) return 'the record count of an append does not match its header'
  const entries = accepted.records.map((record) => ({
    index: record.index,
    term: record.term,
    payload: record,
  }))
  return { type: 'append', term, prevIndex, prevTerm, commitIndex, round, entries }
}
