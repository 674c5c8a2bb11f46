/** How the leader finds and moves the data of each pin (machine/retention/pins.ts), for retention and compaction. */
import type { LogPosition } from '../../../base/brand.ts'
import type { PinName } from '../../machine/view.ts'
import { type HeldMoverOptions, moveHeld } from '../../mqtt/held-mover.ts'
import { pendingTimers, TimerMover } from '../../timer/timer-mover.ts'
import { TransactionMover } from '../../transaction/transaction-mover.ts'

/** A range of the log that a copy would append again. */
export interface Extent {
  readonly position: number
  readonly size: number
}

export interface PinMover {
  /** Re-appends the data from below `target`. Data that changed meanwhile may remain, if the pin's `lowest` shows it. */
  moveAbove(target: LogPosition): Promise<void>
  /** What `moveAbove` would copy. Extents above `target` may be included, and are ignored. */
  extentsBelow(target: LogPosition): Iterable<Extent> | AsyncIterable<Extent>
}

export function pinMovers(options: HeldMoverOptions, ledgers: PinMover): Readonly<Record<PinName, PinMover>> {
  const { view, log, reader } = options
  return {
    ledgers: {
      moveAbove: async (target) => {
        if (view.lowestPinned('ledgers') < target) await ledgers.moveAbove(target)
      },
      extentsBelow: (target) => ledgers.extentsBelow(target),
    },
    timers: {
      moveAbove: (target) => new TimerMover(view, log, reader).move(target),
      extentsBelow: (target) => pendingTimers(view, log, ({ position }) => position < target),
    },
    mqtt: {
      moveAbove: (target) => moveHeld(options, target),
      extentsBelow: () => Array.from(view.mqtt.held.values(), ({ fields }) => fields),
    },
    transactions: {
      moveAbove: (target) => new TransactionMover(view, log, reader).moveAll(target),
      extentsBelow: () => view.transactions(),
    },
  }
}
