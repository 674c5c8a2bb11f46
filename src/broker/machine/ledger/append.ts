/** Applies an append: atomically adds pointers to its entries in the log to the ledger. */
import { fitsShare } from '../../../base/access/fair-share.ts'
import { ledgerIndex, type LogPosition, type Millis } from '../../../base/brand.ts'
import { LEDGER_PAGES_MAX } from '../../../base/limits.ts'
import { LEDGER_WRITERS_LEVEL, OWNER_SHARES_LEVEL } from '../levels.ts'
import { APPEND_PLACE_BYTES, type AppendPlace, hasKey, readAppend } from './append-codec.ts'
import { type LedgerId, ledgerRefused, type LedgerReply } from './commands.ts'
import type { Ledger } from './ledger.ts'
import { CHUNKS_NAME } from './snapshot.ts'
import type { LedgerState } from './state.ts'
import { tokenRefusal } from './writer-commands.ts'

const KEY_AT = 16

/** The body is `[start, end)` of the log entry, and `position` is the log position of the entry's first byte. */
export function append(
  state: LedgerState,
  entry: DataView,
  start: number,
  end: number,
  position: LogPosition,
  now: Millis,
): LedgerReply {
  const place = readAppend(entry, start, end)
  if (place === undefined) return ledgerRefused('BAD_REQUEST', 'an append holds bytes that are no entries')
  // A leader of an earlier version proposes a forwarded append unread, and its `apply` refuses the unknown flag here.
  if (place.token !== 0 && state.level < LEDGER_WRITERS_LEVEL) {
    return ledgerRefused('BAD_REQUEST', `a token needs format level ${LEDGER_WRITERS_LEVEL}`)
  }
  const ledger = state.byId.get(place.ledgerId)
  if (ledger === undefined || ledger.name === CHUNKS_NAME)
    return ledgerRefused('LEDGER_NOT_FOUND', 'the ledger does not exist any more')
  const known = place.hasKey ? state.keys.find(ledger.id, entry, start + KEY_AT, now) : undefined
  if (known !== undefined) {
    if (known.crc !== place.crc || known.count !== place.count) {
      return ledgerRefused('BAD_REQUEST', 'the idempotency key was used for other entries')
    }
    const { firstIndex, count, stampMs } = known
    return { part: 'ledger', type: 'appended', firstIndex, count, stampMs, repeated: true }
  }
  ledger.expire(state.expiryTime)
  const refusal = tokenRefusal(state, ledger.name, place.token) ?? refusalOf(state, ledger, place)
  if (refusal !== undefined) return refusal
  return store(state, ledger, place, entry, start, position, now)
}

/** Whether the append's idempotency key was already used, so it would store nothing. Ignores the id in `head`. */
export function isRepeat(state: LedgerState, ledgerId: LedgerId, head: DataView, now: Millis): boolean {
  return hasKey(head) && state.keys.find(ledgerId, head, KEY_AT, now) !== undefined
}

function refusalOf(state: LedgerState, ledger: Ledger, place: AppendPlace): LedgerReply | undefined {
  const last = ledger.nextIndex - 1
  if (place.expectedLast !== null && place.expectedLast !== last) {
    return ledgerRefused(
      'CONDITION_FAILED',
      `ledger "${ledger.name}" ends at ${last}, expected was ${place.expectedLast}`,
    )
  }
  const { entriesMax, bytesMax, dropOldest } = ledger.retention
  if (!dropOldest && ledger.entries + place.count > entriesMax) {
    return full(ledger, `${entriesMax} entries`)
  }
  if (!dropOldest && ledger.bytes + place.bytes > bytesMax) {
    return full(ledger, `${bytesMax} bytes`)
  }
  if (dropOldest && ledger.snapshots.length > 0) {
    const { keptFrom } = ledger
    if (
      ledger.nextIndex - keptFrom + place.count > entriesMax ||
      ledger.bytesFrom(keptFrom) + place.bytes > bytesMax
    )
      return full(ledger, `${entriesMax} entries or ${bytesMax} bytes`)
  }
  const growth = ledger.pagesFor(place.count, place.bytes)
  if (state.accounting.count + growth > LEDGER_PAGES_MAX) {
    return ledgerRefused('LIMIT_REACHED', 'the ledgers of this group hold as many entries as they may')
  }
  const demand = { capacity: LEDGER_PAGES_MAX, total: state.accounting.count, growth }
  if (state.level >= OWNER_SHARES_LEVEL && !fitsShare(demand, ledger.pageCount)) {
    return ledgerRefused(
      'LIMIT_REACHED',
      `ledger "${ledger.name}" has used its share of the ${LEDGER_PAGES_MAX} pages of all ledgers`,
    )
  }
  return undefined
}

function full({ name, snapshots, keptFrom }: Ledger, limit: string): LedgerReply {
  const keeper = snapshots.length > 1 ? 'the reader of an older snapshot' : 'its newest snapshot'
  const cause = snapshots.length > 0 ? `, and ${keeper} needs the entries from ${keptFrom}` : ''
  return ledgerRefused('LIMIT_REACHED', `ledger "${name}" is full: it holds ${limit}${cause}`)
}

function store(
  state: LedgerState,
  ledger: Ledger,
  place: AppendPlace,
  entry: DataView,
  start: number,
  position: LogPosition,
  now: Millis,
): LedgerReply {
  const firstIndex = ledgerIndex(ledger.nextIndex)
  const { count, placesAt, rawAt, crc } = place
  for (let at = placesAt; at < rawAt; at += APPEND_PLACE_BYTES) {
    const entryPosition = position + rawAt + entry.getUint32(at)
    const size = entry.getUint32(at + 4)
    state.observer?.(ledger, entryPosition, size, now)
    ledger.append(entryPosition, size, now)
  }
  state.rows.touch(ledger)
  state.changed.add(ledger.id)
  if (place.hasKey) {
    state.keys.remember(ledger.id, entry, start + KEY_AT, { crc, count, firstIndex, stampMs: now })
  }
  ledger.expire(state.expiryTime)
  return { part: 'ledger', type: 'appended', firstIndex, count, stampMs: now, repeated: false }
}
