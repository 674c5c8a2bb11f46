/** Applies the commands that create, delete, trim and expire ledgers. */
import {
  IDS_END,
  BULK_STEP_COST_MAX,
  LEDGER_BYTES_MAX,
  LEDGER_ENTRIES_MAX,
  LEDGERS_MAX,
} from '../../../base/limits.ts'
import { allowedNames, isName, LEDGER_NAME } from '../../../base/text/request-rules.ts'
import { BULK_LEVEL, COUNTER_LIMITS_LEVEL } from '../levels.ts'
import {
  type CreateLedger,
  type DeleteLedger,
  ledgerRefused,
  type LedgerReply,
  type Retention,
  type TrimLedger,
} from './commands.ts'
import { Ledger } from './ledger.ts'
import type { LedgerState } from './state.ts'

const DONE: LedgerReply = { part: 'ledger', type: 'done' }

export function deleteLedger(state: LedgerState, command: DeleteLedger): LedgerReply {
  const ledger = state.named(command.name)
  if (ledger === undefined) return missing(command.name)
  state.changed.add(ledger.id)
  if (!ledger.remove()) return { part: 'ledger', type: 'trimmed', firstIndex: ledger.firstIndex }
  state.delete(ledger)
  return DONE
}

/** Stops after a bounded number of pages; the sweeper proposes the command again while any ledger is due. */
export function expireLedgers(state: LedgerState): LedgerReply {
  const pagesBefore = state.accounting.count
  for (const ledger of [...state.byId.values()].sort((one, other) => one.id - other.id)) {
    if (state.level >= BULK_LEVEL && pagesBefore - state.accounting.count >= BULK_STEP_COST_MAX) break
    if (!ledger.isExpiryDue(state.expiryTime)) continue
    ledger.expire(state.expiryTime)
    state.changed.add(ledger.id)
  }
  return DONE
}

/** Idempotent: succeeds if the ledger already exists with the same retention. */
export function createLedger(state: LedgerState, command: CreateLedger): LedgerReply {
  const { name, retention } = command
  if (!isName(LEDGER_NAME, name)) {
    const allowed = allowedNames(LEDGER_NAME)
    return ledgerRefused('ILLEGAL_LEDGER', `"${name}" is no name for a ledger: it takes ${allowed}`)
  }
  if (!isRetention(retention)) {
    const limits = `1 to ${LEDGER_ENTRIES_MAX} entries and 1 to ${LEDGER_BYTES_MAX} bytes`
    return ledgerRefused('BAD_REQUEST', `a ledger keeps ${limits}`)
  }
  const known = state.named(name)
  if (known !== undefined) {
    if (isSame(known.retention, retention)) return { part: 'ledger', type: 'created', ledgerId: known.id }
    return ledgerRefused('LEDGER_EXISTS', `ledger "${name}" exists with another retention`)
  }
  if (state.byId.size >= LEDGERS_MAX) {
    return ledgerRefused('LIMIT_REACHED', `a group has at most ${LEDGERS_MAX} ledgers`)
  }
  if (state.level >= COUNTER_LIMITS_LEVEL && state.meta.nextId >= IDS_END) {
    return ledgerRefused('LIMIT_REACHED', 'all ledger ids of this broker group are used up')
  }
  const ledger = new Ledger(state.meta.nextId++, name, retention, state.now, state.accounting)
  state.add(ledger)
  state.rows.touch(state.meta)
  state.rows.touch(ledger)
  return { part: 'ledger', type: 'created', ledgerId: ledger.id }
}

export function trimLedger(state: LedgerState, command: TrimLedger): LedgerReply {
  const ledger = state.named(command.name)
  if (ledger === undefined) return missing(command.name)
  if (command.firstIndex > ledger.nextIndex) {
    const last = ledger.nextIndex - 1
    return ledgerRefused('INDEX_OUT_OF_RANGE', `ledger "${ledger.name}" ends at ${last}`)
  }
  ledger.moveFirst(command.firstIndex)
  state.changed.add(ledger.id)
  return { part: 'ledger', type: 'trimmed', firstIndex: ledger.firstIndex }
}

function missing(name: string): LedgerReply {
  return ledgerRefused('LEDGER_NOT_FOUND', `ledger "${name}" does not exist`)
}

function isRetention({ entriesMax, bytesMax }: Retention): boolean {
  const countFits = entriesMax >= 1 && entriesMax <= LEDGER_ENTRIES_MAX
  return countFits && bytesMax >= 1 && bytesMax <= LEDGER_BYTES_MAX
}

function isSame(one: Retention, other: Retention): boolean {
  return (
    one.entriesMax === other.entriesMax &&
    one.bytesMax === other.bytesMax &&
    one.ageMsMax === other.ageMsMax &&
    one.dropOldest === other.dropOldest
  )
}
