/**
 * Replicated counters of the messages that retention removed before they were consumed, by consumer group and in total.
 *
 * Loss row, keyed by u32 group id (0: the total): u8 version, u64 undelivered, u64 unacknowledged, u64 dead letters,
 * u64 log time of the latest loss.
 */
import { Reader, type Writer } from '../../../base/bytes.ts'
import type { GroupId } from '../commands.ts'
import { LEGACY_RETENTION } from './legacy.ts'
import { Row, type RowTracker } from '../rows/rows.ts'
import { ROW_VERSION, startKey, TABLE_LOSS } from '../rows/tables.ts'

/** The id under which the total is kept. The total includes deleted groups, so it never decreases. */
export const ALL_GROUPS: GroupId = 0

/** Counts of messages. A message that several groups lose counts once for each. */
export interface Losses {
  /** Never delivered to the group. */
  readonly undelivered: number
  /** In flight or waiting for a retry. */
  readonly unacknowledged: number
  /** Dead letters of the group that were neither redriven nor read by any group. */
  readonly deadLetters: number
  /** Log time of the latest loss; 0 without one. */
  readonly lastAtMs: number
}

/** The counters of a group that has lost nothing. */
export const NO_LOSSES: Losses = { undelivered: 0, unacknowledged: 0, deadLetters: 0, lastAtMs: 0 }

/** The counters of one group, or the total. */
export class LossRow extends Row {
  readonly groupId: GroupId
  /** Replaced, never changed, so that readers can keep it. */
  losses: Losses = NO_LOSSES

  constructor(groupId: GroupId) {
    super()
    this.groupId = groupId
  }

  override sizeHint(): number {
    return 39
  }

  override writeKey(into: Writer): void {
    startKey(into, TABLE_LOSS).uint32(this.groupId)
  }

  override writeValue(into: Writer): void {
    const { undelivered, unacknowledged, deadLetters, lastAtMs } = this.losses
    into.uint8(ROW_VERSION).uint64(undelivered).uint64(unacknowledged).uint64(deadLetters).uint64(lastAtMs)
  }
}

/** The part of the machine's state that the counters use. */
interface LossState {
  readonly losses: Map<GroupId, LossRow>
  readonly groups: { readonly byId: ReadonlyMap<GroupId, unknown> }
  readonly rows: RowTracker
  readonly level: number
  readonly now: number
}

/** Adds to a group's counter and to the total; with `ALL_GROUPS`, to the total only. Ignores `count <= 0`. */
export function countLoss(
  state: LossState,
  groupId: GroupId,
  kind: Exclude<keyof Losses, 'lastAtMs'>,
  count: number,
): void {
  if (count <= 0 || LEGACY_RETENTION[state.level]?.omitsLossCounters) return
  for (const id of new Set([groupId, ALL_GROUPS])) {
    const row = state.losses.get(id) ?? new LossRow(id)
    row.losses = { ...row.losses, [kind]: row.losses[kind] + count, lastAtMs: state.now }
    state.losses.set(id, row)
    state.rows.touch(row)
  }
}

/** Deletes the rows of deleted groups. Group ids are never reused. */
export function pruneLosses({ losses, groups, rows }: LossState): void {
  for (const [id, row] of losses) {
    if (id === ALL_GROUPS || groups.byId.has(id)) continue
    losses.delete(id)
    rows.remove(row)
  }
}

/** Loads a row. Throws `BytesError`. */
export function readLossRow(state: LossState, keyBytes: Uint8Array, valueBytes: Uint8Array): void {
  const key = new Reader(keyBytes, 2)
  const value = new Reader(valueBytes, 1)
  const row = new LossRow(key.uint32())
  row.losses = {
    undelivered: value.uint64(),
    unacknowledged: value.uint64(),
    deadLetters: value.uint64(),
    lastAtMs: value.uint64(),
  }
  key.end()
  value.end()
  state.losses.set(row.groupId, row)
  state.rows.restore(row, keyBytes, valueBytes)
}
