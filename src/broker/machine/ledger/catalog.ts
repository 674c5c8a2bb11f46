/**
 * Applies the commands that create, update, delete, trim and expire ledgers.
 *
 * Appends continue between the preview of an update and the update. The command therefore names the first entry that
 * must stay, and `apply` enforces what the preview showed.
 */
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
  type UpdateLedger,
} from './commands.ts'
import { Ledger } from './ledger.ts'
import { expireSnapshots, removeSnapshots } from './snapshot-leases.ts'
import type { LedgerState } from './state.ts'
import type { LedgerView } from './view.ts'
import { tokenRefusal } from './writer-commands.ts'

const DONE: LedgerReply = { part: 'ledger', type: 'done' }
const BAD_RETENTION = ledgerRefused(
  'BAD_REQUEST',
  `a ledger keeps 1 to ${LEDGER_ENTRIES_MAX} entries and 1 to ${LEDGER_BYTES_MAX} bytes`,
)

export function deleteLedger(state: LedgerState, command: DeleteLedger): LedgerReply {
  const ledger = state.named(command.name)
  if (ledger === undefined) return missing(command.name)
  state.changed.add(ledger.id)
  removeSnapshots(state, ledger, [...ledger.uploads, ...ledger.snapshots])
  if (!ledger.remove()) return { part: 'ledger', type: 'trimmed', firstIndex: ledger.firstIndex }
  state.delete(ledger)
  return DONE
}

/** Stops after a bounded number of pages; the sweeper proposes the command again while any ledger is due. */
export function expireLedgers(state: LedgerState): LedgerReply {
  const pagesBefore = state.accounting.count
  for (const ledger of [...state.byName.values()].sort((one, other) => one.id - other.id)) {
    if (state.level >= BULK_LEVEL && pagesBefore - state.accounting.count >= BULK_STEP_COST_MAX) break
    expireSnapshots(state, ledger)
    if (!ledger.isExpiryDue(state.expiryTime)) continue
    ledger.expire(state.expiryTime)
    state.changed.add(ledger.id)
  }
  return DONE
}

export function createLedger(state: LedgerState, command: CreateLedger): LedgerReply {
  const { name, retention } = command
  if (!isName(LEDGER_NAME, name)) {
    const allowed = allowedNames(LEDGER_NAME)
    return ledgerRefused('ILLEGAL_LEDGER', `"${name}" is no name for a ledger: it takes ${allowed}`)
  }
  if (!isRetention(retention)) return BAD_RETENTION
  const known = state.named(name)
  if (known !== undefined) {
    if (isRepeatedCreation(known, retention)) return { part: 'ledger', type: 'created', ledgerId: known.id }
    return ledgerRefused('LEDGER_EXISTS', `ledger "${name}" exists with another retention`)
  }
  if (state.byName.size >= LEDGERS_MAX) {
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

/** An application may create its ledger at every start, so the retention at creation still matches after an update. */
export function isRepeatedCreation(
  { retention, createdWith = retention }: LedgerView,
  requested: Retention,
): boolean {
  return isSame(retention, requested) || isSame(createdWith, requested)
}

export function updateLedger(state: LedgerState, command: UpdateLedger): LedgerReply {
  const { name, limits } = command
  const ledger = state.named(name)
  if (ledger === undefined) return missing(name)
  const retention = withLimits(ledger.retention, limits)
  if (!isRetention(retention)) return BAD_RETENTION
  // What the old limits delete is not the effect of the update.
  ledger.expire(state.expiryTime)
  state.changed.add(ledger.id)
  // The reply includes the entries that only a reader holds, because they are deleted as soon as its lease ends.
  const firstMax = ledger.snapshot === undefined ? ledger.nextIndex : ledger.snapshot.index + 1
  // A grace period only postpones what a new age limit deletes.
  const time = retention.ageMsMax === ledger.retention.ageMsMax ? state.expiryTime : state.now
  const firstIndex = ledger.firstIndexUnder(retention, time, firstMax)
  const deletedEntries = firstIndex - ledger.firstIndex
  const deletedBytes = ledger.bytesFrom(ledger.firstIndex) - ledger.bytesFrom(firstIndex)
  if (!command.dryRun) {
    if (deletedEntries > 0 && firstIndex > command.firstIndexMax) {
      return ledgerRefused(
        'CONDITION_FAILED',
        `the update would delete entries ${ledger.firstIndex} to ${firstIndex - 1} of ledger "${name}": to allow that, set first_index_max to ${firstIndex}`,
      )
    }
    ledger.setRetention(retention)
    ledger.expire(state.expiryTime)
  }
  return { part: 'ledger', type: 'updated', firstIndex, deletedEntries, deletedBytes }
}

export function withLimits(retention: Retention, limits: UpdateLedger['limits']): Retention {
  return {
    entriesMax: limits.entriesMax ?? retention.entriesMax,
    bytesMax: limits.bytesMax ?? retention.bytesMax,
    ageMsMax: limits.ageMsMax ?? retention.ageMsMax,
    dropOldest: limits.dropOldest ?? retention.dropOldest,
  }
}

/** Stops at the entries that the reader of a replaced snapshot needs. */
export function trimLedger(state: LedgerState, command: TrimLedger): LedgerReply {
  const ledger = state.named(command.name)
  if (ledger === undefined) return missing(command.name)
  const { token = 0, createdAtMs = 0 } = command
  const recreated = recreationProblem(ledger, createdAtMs)
  if (recreated !== undefined) return ledgerRefused('LEDGER_NOT_FOUND', recreated)
  const fenced = token === 0 ? undefined : tokenRefusal(state, ledger.name, token)
  if (fenced !== undefined) return fenced
  if (command.firstIndex > ledger.nextIndex) {
    const last = ledger.nextIndex - 1
    return ledgerRefused('INDEX_OUT_OF_RANGE', `ledger "${ledger.name}" ends at ${last}`)
  }
  const { snapshot } = ledger
  if (snapshot !== undefined && command.firstIndex > snapshot.index + 1) {
    if (command.discardSnapshot !== true) {
      return ledgerRefused(
        'CONDITION_FAILED',
        `the snapshot of ledger "${ledger.name}" needs the entries from ${snapshot.index + 1}: save a newer snapshot, or discard it with the trim`,
      )
    }
    removeSnapshots(state, ledger, ledger.snapshots)
  }
  expireSnapshots(state, ledger)
  ledger.moveFirst(Math.min(command.firstIndex, ledger.keptFrom))
  state.changed.add(ledger.id)
  return { part: 'ledger', type: 'trimmed', firstIndex: ledger.firstIndex }
}

/** A sentence if a write is meant for another ledger of this name. A `createdAtMs` of 0 matches every ledger. */
export function recreationProblem({ name, createdAt }: LedgerView, createdAtMs: number): string | undefined {
  if (createdAtMs === 0 || createdAtMs === createdAt) return undefined
  return `the ledger "${name}" that was created at ${createdAtMs} does not exist: the current one was created at ${createdAt}`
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
