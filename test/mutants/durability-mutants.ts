/** Bugs in the layers around Raft that lose messages or stop a group: derived data, retention, disks, clocks, overload. */
import { mutantsOf } from './mutant.ts'

export const DURABILITY_MUTANTS = [
  ...mutantsOf('dledger/tables/table-store.ts', null, [
    [
      'serves a row without verifying it',
      "this.#machine?.audit?.check(key, row) ?? 'intact'",
      "this.#machine?.audit?.check(key, row) === undefined ? 'intact' : ('intact' as string)",
    ],
  ]),
  ...mutantsOf('dledger/tables/verified-scans.ts', null, [
    ['overlooks a missing timer row', 'if (count !== left.count)', 'if (count < 0)'],
  ]),
  ...mutantsOf('broker/retention/retention-grace.ts', null, [
    ['deletes by age during the grace period', '? millis(0) : now', '? millis(now) : now'],
    [
      'restarts the grace period at each election',
      'isChanged || now - view.now >= STAMP_EVERY_MS',
      'isChanged',
    ],
  ]),
  ...mutantsOf('broker/retention/move-budget.ts', null, [
    ['gives one group the whole move budget', 'bytes: bytes / open.length', 'bytes'],
  ]),
  ...mutantsOf('broker/machine/retention/floor.ts', null, [
    ['starts a compaction below the entries of a ledger', ' || !isFree)', ')'],
    ['does not count what retention removes unconsumed', '    countTrimmed(state, queue, min)\n', ''],
  ]),
  ...mutantsOf('broker/machine/state.ts', null, [
    [
      'throttles every group for one that never acknowledges',
      'total: this.inFlight, own }',
      'total: this.inFlight, own: this.inFlight }',
    ],
  ]),
  ...mutantsOf('raft/election.ts', null, [
    ['times an election out while votes are being saved', '  extendSlowElection(core)\n', ''],
    ['grants a pre-vote while its vote is being saved', ' && !isElectionPending(core)', ''],
  ]),
  ...mutantsOf('broker/clock/leader-clock.ts', null, [
    ['keeps log time ahead after the clocks were corrected', '    this.#logClock.setBack(aheadMs)\n', ''],
    ['lets the timer driver sleep through a clock step', 'this.#logClock.steps !== steps', 'steps < 0'],
  ]),
  ...mutantsOf('broker/consume/reply-size.ts', null, [
    [
      'delivers the largest body with its neighbours',
      'return size >= DELIVERED_ALONE_BYTES_MIN',
      'return size < 0',
    ],
  ]),
  ...mutantsOf('rpc/limits/connection-limit.ts', null, [
    [
      'admits clients beyond the descriptor limit',
      'this.#admitted.size < this.max',
      'this.#admitted.size >= 0',
    ],
  ]),
  ...mutantsOf('rpc/transport/bidi-call.ts', null, [
    [
      'does not charge an unfinished stream message',
      'this.#reader.held + this.#waitingBytes',
      'this.#waitingBytes',
    ],
  ]),
  ...mutantsOf('dledger/membership/founding-guard.ts', null, [
    ['founds a group without asking its peers', 'storage.log.lastIndex > 0', 'storage.log.lastIndex >= 0'],
  ]),
]
