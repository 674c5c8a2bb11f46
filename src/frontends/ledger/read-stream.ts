/** Streams a ledger's entries in order from an index or a time, never beyond what this member has applied. */
import { BrokerError } from '../../base/errors.ts'
import { LEDGER_ENTRY_BYTES_MAX } from '../../base/limits.ts'
import type { ReplyMemory } from '../../base/memory/memory-port.ts'
import type { ReadRequest, ReadResponse } from '../../rpc/generated/ledger-types.ts'
import type { MessageCodec } from '../../rpc/protos.ts'
import type { Flow } from '../../rpc/service.ts'
import type { EntryReader, LedgersView, LedgerView } from '../../broker/api/ledger.ts'
import { ledgerMissing } from './ledger-leader.ts'
import type { TailWatch } from './tail-watch.ts'

/** The target size of the entries in one response message. A larger entry is sent alone. */
const RESPONSE_BYTES = 512 * 1024

export interface ReadOptions {
  readonly view: LedgersView
  readonly reader: EntryReader
  readonly watch: TailWatch
  readonly codec: MessageCodec<ReadResponse>
  readonly memory: ReplyMemory | undefined
}

/**
 * Resolves when the requested range has been sent or the client has cancelled. Throws LEDGER_NOT_FOUND, LEDGER_FORKED and
 * INDEX_OUT_OF_RANGE, also if the next entry is deleted during the read, and BUSY if there is no memory for a response.
 */
export async function readStream(options: ReadOptions, request: ReadRequest, flow: Flow): Promise<void> {
  const { view, watch, memory } = options
  const { id, name, nextIndex } = view.ledger(request.ledger) ?? ledgerMissing(request.ledger)
  const last = lastOf(request, nextIndex - 1)
  let next: number = await startOf(options, request, id)
  let isChecked = await checkPrevious(options, request, id)
  while (!flow.over.aborted && next <= last) {
    const ledger = view.ledgerById(id) ?? ledgerMissing(name)
    if (next >= ledger.nextIndex) {
      await watch.next(id, flow.over)
      continue
    }
    if (!isChecked) {
      isChecked = await checkPrevious(options, request, id)
      continue
    }
    requireHeld(ledger, next)
    if (memory?.tryReserve(Math.min(ledger.bytes, LEDGER_ENTRY_BYTES_MAX)) === false) {
      // Memory is short, and an ordinary response must not wait as if it were the largest.
      const firstBytes = (await options.reader.pointerOf(id, next))?.size ?? 0
      await memory.reserve(Math.min(ledger.bytes, Math.max(firstBytes, RESPONSE_BYTES)))
    }
    const sending = sendEntries(options, request, flow, { id, first: next, last })
    const { count, hasRoom } = await sending.finally(() => memory?.release())
    next += count
    if (!(await hasRoom)) return
  }
}

/** Reads and queues one response. Returns before the client reads it, so that only the queued copy stays in memory. */
async function sendEntries(
  { reader, codec }: ReadOptions,
  { fromTimeMs }: ReadRequest,
  flow: Flow,
  { id, first, last }: { readonly id: number; readonly first: number; readonly last: number },
): Promise<{ readonly count: number; readonly hasRoom: Promise<boolean> }> {
  const found = await reader.entries(id, first, last, RESPONSE_BYTES)
  // A read from a future time starts at the end of the ledger, so entries appended before that time are skipped.
  const entries = fromTimeMs === undefined ? found : found.filter((one) => one.appendedAtMs >= fromTimeMs)
  const hasRoom = entries.length === 0 ? Promise.resolve(true) : flow.send(codec.encode({ entries }))
  return { count: found.length, hasRoom }
}

/**
 * Throws LEDGER_FORKED if the reader's previous entry belongs to a lost history, in which the same index had another time.
 * Returns false if a stale read must first wait for that entry.
 */
async function checkPrevious(
  { view, reader }: ReadOptions,
  request: ReadRequest,
  id: number,
): Promise<boolean> {
  const { ledger: name, fromIndex = 0, fromTimeMs, previousAppendedAtMs, stale } = request
  // A request can carry both starts, and the time then prevails.
  if (previousAppendedAtMs === undefined || fromIndex <= 1 || fromTimeMs !== undefined) return true
  const index = fromIndex - 1
  if (index < (view.ledgerById(id) ?? ledgerMissing(name)).nextIndex) {
    const snapshot = view.ledgerById(id)?.snapshots.find((one) => one.index === index)
    const timeMs = snapshot?.appendedAtMs ?? (await reader.timeOf(id, index))
    if (timeMs === undefined || timeMs === previousAppendedAtMs) return true
  } else if (stale) return false
  throw new BrokerError(
    'LEDGER_FORKED',
    `entry ${index} of ledger "${name}" is not the one that was read: the broker group was failed over or restored, or the ledger was created again. Read again from a time before that`,
  )
}

/** The last index to send. */
function lastOf({ toIndex, follow }: ReadRequest, newest: number): number {
  const asked = toIndex ?? Number.MAX_SAFE_INTEGER - 1
  return follow ? asked : Math.min(asked, newest)
}

async function startOf(
  { view, reader }: ReadOptions,
  { fromIndex, fromTimeMs }: ReadRequest,
  id: number,
): Promise<number> {
  if (fromTimeMs !== undefined) return reader.indexAt(id, fromTimeMs)
  if (fromIndex === undefined || fromIndex === 0) return view.ledgerById(id)?.firstIndex ?? 1
  if (!Number.isSafeInteger(fromIndex)) throw new BrokerError('BAD_REQUEST', 'the index is beyond 2^53')
  const ledger = view.ledgerById(id)
  if (ledger !== undefined) requireHeld(ledger, fromIndex)
  return fromIndex
}

function requireHeld({ name, firstIndex }: LedgerView, index: number): void {
  if (index >= firstIndex) return
  throw new BrokerError(
    'INDEX_OUT_OF_RANGE',
    `entry ${index} of ledger "${name}" is gone; it begins at ${firstIndex}`,
  )
}
