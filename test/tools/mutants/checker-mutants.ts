/** Bugs that a reference model or a scripted simulation finds. `killers.json` names the test of each. */
import { type Mutant, mutantsOf } from './mutant.ts'

export const CHECKER_MUTANTS: readonly Mutant[] = [
  ...mutantsOf('broker/machine/queue/send.ts', null, [
    ['lets a message wait that is due', 'if (dueMs > now) {', 'if (dueMs > 0) {'],
  ]),
  ...mutantsOf('broker/machine/fifo/ordered-claim.ts', null, [
    [
      'hands out of a lane that a receiver holds',
      '!lane.isReady(turn.state.timeWithLeader) || messages.length === 0',
      'false',
    ],
    ['lets a new message pass those that wait', ' || lane.parked.count > 0) return false', ') return false'],
  ]),
  ...mutantsOf('broker/machine/consume/claims/claim-ownership.ts', null, [
    ['commits past what is not acked', 'first?.acked === true; first', 'first !== undefined; first'],
  ]),
  ...mutantsOf('broker/machine/fifo/lane.ts', null, [
    [
      'hands out while one of the batch is held',
      '!message.acked && message.visibleAt >',
      'message.acked && message.visibleAt >',
    ],
  ]),
  ...mutantsOf('broker/dedupe/deduplicator.ts', null, [
    ['answers a retry from an expired slot', ' && slot.stampMs + DEDUPE_MS > now', ''],
  ]),
  ...mutantsOf('dledger/tables/floor-keeper.ts', null, [
    [
      'on full disks, a follower keeps the segments below a floor that it cannot receive',
      'Math.max(machine.floor, this.#released)',
      'machine.floor',
    ],
  ]),
  ...mutantsOf('dledger/snapshot/snapshot-offers.ts', null, [
    [
      'on full disks, a follower that refuses a snapshot keeps the leader from deleting segments',
      "if (answer?.type === 'refused') await release(peer)",
      '',
    ],
  ]),
  ...mutantsOf('health/status/member/describe-member.ts', null, [
    ['stays healthy after finding an unreadable message', 'facts.broker.unreadable.problems', '[]'],
  ]),
  ...mutantsOf('broker/machine/queue/append-staged.ts', null, [
    [
      'stores a retried staged batch twice',
      'if (original !== undefined) return',
      'if (original === null) return',
    ],
  ]),
]
