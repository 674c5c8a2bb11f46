/** Bugs that show only in a large, old or nearly full broker group that keeps messages. */
import { type Mutant, mutantsOf } from './mutant.ts'

export const SCALE_MUTANTS: readonly Mutant[] = [
  ...mutantsOf('broker/machine/consume/consumer.ts', null, [
    [
      'walks every offset that a follower has passed since it last read a position',
      'steps < this.inFlight.size ?',
      'steps >= 0 ?',
    ],
  ]),
  ...mutantsOf('broker/machine/consume/balance.ts', null, [
    [
      'lets a count of ended messages overflow its row',
      'saturated(ended.counts[outcome] + count)',
      'ended.counts[outcome] + count',
    ],
  ]),
  ...mutantsOf('broker/machine/machine-view.ts', null, [
    [
      'overlooks kept messages after the clocks were set back by decades',
      'since === 0 ? since : this.#withLeader(since)',
      'this.#withLeader(since)',
    ],
  ]),
  ...mutantsOf('broker/machine/consume/held-messages.ts', null, [
    [
      'reads every parked message for a release',
      'parked.pageHeads(markOf)',
      'parked.places().filter((one) => one.offset >= markOf(one.queue))',
    ],
  ]),
  ...mutantsOf('broker/catalog/held-messages.ts', null, [
    [
      'visits every group for each queue with held messages',
      'heldBelowMinimum(queue, groupIds)',
      'heldBelowMinimum(queue)',
    ],
  ]),
  ...mutantsOf('broker/retention/overruns.ts', null, [
    [
      'refuses a small topic for the last bytes of a full one',
      'const ROOM_SHARE_MIN = 1 / 256',
      'const ROOM_SHARE_MIN = 0',
    ],
  ]),
  ...mutantsOf('broker/machine/catalog/catalog-updates.ts', null, [
    [
      'makes a JMS group FIFO',
      'state.level >= JMS_GROUP_NOT_FIFO_LEVEL',
      'state.level < JMS_GROUP_NOT_FIFO_LEVEL',
    ],
  ]),
]
