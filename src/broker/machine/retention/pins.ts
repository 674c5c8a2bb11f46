/**
 * The pins: data in the log that no queue lists, and that is retained whatever its age. The floor commands, the budgets,
 * `status` and the invariants read this table. The leader's part of a pin needs I/O, so it is in
 * broker/retention/floor/pin-movers.ts, which does not compile without an entry for every pin.
 */
import { ownerText } from '../../../base/access/fair-share.ts'
import type { TopicId } from '../primitives.ts'
import type { MachineState } from '../state.ts'
import { neededByTransactions } from '../transaction/transactions.ts'
import type { PinName } from '../view.ts'

export interface Pin {
  /** The floor that must not pass the data. The leader moves the data before it raises that floor. */
  readonly holds: 'rising' | 'floor'
  /** The lowest position of the data, at which `apply` stops that floor; `undefined` stops nothing. */
  readonly lowest: (state: MachineState) => number | undefined
  /** The size of the data in the log. Takes constant time, because admission reads it. */
  readonly bytes: (state: MachineState) => number
  /** The candidates for the largest owner in `status`. The bytes of equal names are added across pins. */
  readonly owners: (state: MachineState) => readonly Owner[]
}

type Owner = readonly [name: string, bytes: number]

/** The leader moves the pins of a floor in this order. */
export const PINS: Readonly<Record<PinName, Pin>> = {
  ledgers: {
    holds: 'rising',
    lowest: (state) => state.neededByPart(),
    bytes: (state) => state.retainedByPart(),
    owners: (state) => [['the ledgers (dledger-cli ledger list)', state.retainedByPart()]],
  },
  timers: {
    // No timer can fire from below the rising floor.
    holds: 'rising',
    // The positions of timers are in rows on disk, which `apply` cannot read. Only the leader's move protects them.
    lowest: () => undefined,
    bytes: ({ timers }) => timers.bytes,
    owners: (state) => topicOwners(state, state.timers.topicBytes),
  },
  // Wills and retained messages.
  mqtt: {
    holds: 'rising',
    lowest: ({ mqtt }) => mqtt.heldFrom,
    bytes: ({ mqtt }) => mqtt.heldBytes,
    owners: ({ mqtt }) => {
      const { largest } = mqtt.holdings.heldBytes
      return [[`MQTT ${ownerText(largest)}`.trim(), mqtt.holdings.heldBytes.ofUser(largest)]]
    },
  },
  transactions: {
    holds: 'floor',
    lowest: (state) => neededByTransactions(state),
    bytes: ({ transactions }) => transactions.bytes,
    owners: (state) => topicOwners(state, state.transactions.topicBytes),
  },
}

export const PIN_NAMES = Object.keys(PINS) as readonly PinName[]
const ALL_PINS = Object.values(PINS)

/** The highest position that the pins allow a floor to reach. */
export function pinnedFrom(state: MachineState, floor: Pin['holds']): number {
  let limit = Number.POSITIVE_INFINITY
  for (const pin of ALL_PINS) if (pin.holds === floor) limit = Math.min(limit, pin.lowest(state) ?? limit)
  return limit
}

export function pinnedBytes(state: MachineState): number {
  let bytes = 0
  for (const pin of ALL_PINS) bytes += pin.bytes(state)
  return bytes
}

export function pinnedBytesByOwner(state: MachineState): ReadonlyMap<string, number> {
  const totals = new Map<string, number>()
  for (const [name, bytes] of ALL_PINS.flatMap((pin) => pin.owners(state)))
    totals.set(name, (totals.get(name) ?? 0) + bytes)
  return totals
}

function topicOwners({ topics }: MachineState, bytes: ReadonlyMap<TopicId, number>): Owner[] {
  return Array.from(topics.byId.values(), ({ id, name }) => [`topic "${name}"`, bytes.get(id) ?? 0])
}
