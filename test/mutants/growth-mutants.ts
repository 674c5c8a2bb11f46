/** Bugs that show only in an old or large group: counters that wrap, unbounded applies, and jobs that fail unseen. */
import { mutantsOf } from './mutant.ts'

export const GROWTH_MUTANTS = [
  ...mutantsOf('dledger/log/log-index.ts', null, [
    [
      'looks up log indexes in 32 bits',
      'lastNotAbove(this.#parts.length, index,',
      'lastNotAbove(this.#parts.length, index | 0,',
    ],
  ]),
  ...mutantsOf('broker/machine/dedupe/dedupe.ts', null, [
    ['remembers 32 bits of an offset', 'words[at + 6] = Math.floor(offset / TWO_32)', 'words[at + 6] = 0'],
    ['remembers 32 bits of a timer id', 'const idHigh = Math.floor(id / TWO_32)', 'const idHigh = 0'],
    ['takes a high lite queue id for a timer', '!isLite && queueId >>> 30', 'queueId >>> 30'],
  ]),
  ...mutantsOf('broker/machine/transaction/ended-transactions.ts', null, [
    ['remembers 32 bits of the offset of a commit', 'Math.floor(ended.offset / TWO_32)', '0'],
    ['remembers 32 bits of a transaction', 'words[at] = Math.floor(transaction / TWO_32)', 'words[at] = 0'],
  ]),
  ...mutantsOf('broker/machine/ledger/key-window.ts', null, [
    ['remembers 32 bits of a ledger index', 'Math.floor(append.firstIndex / TWO_32)', '0'],
  ]),
  ...mutantsOf('broker/machine/fifo/lane-updates.ts', null, [
    ['numbers parked pages beyond 2^53', 'PAGE_CYCLE_ENTRIES = 2 ** 36', 'PAGE_CYCLE_ENTRIES = 2 ** 53'],
  ]),
  ...mutantsOf('broker/machine/rows/rows.ts', null, [
    [
      'deletes all pages of a topic in one write',
      'value: null }) === end) return',
      'value: null }) === -end) return',
    ],
  ]),
  ...mutantsOf('broker/machine/queue/load-pages.ts', null, [
    ['takes the pages of a deleted queue for corruption', 'this.#wasAllocated(number)', 'number < 0'],
  ]),
  ...mutantsOf('broker/machine/bulk/bulk-operation.ts', null, [
    [
      'deletes any amount of state in one apply',
      'state.level < BULK_LEVEL ||',
      'state.level <= BULK_LEVEL ||',
    ],
    ['does not store a bulk operation', 'state.rows.touch(operation)', ''],
    [
      'delivers out of order during a reset',
      'command.topicId) ? NOTHING_CLAIMED : undefined',
      'command.topicId) ? undefined : undefined',
    ],
  ]),
  ...mutantsOf('broker/machine/catalog/catalog-commands.ts', null, [
    [
      'skips the messages of a recreated topic',
      'startsAtFirst(group, topic.name)',
      "startsAtFirst(group, topic.name) && group.start.from === 'time'",
    ],
  ]),
  ...mutantsOf('base/health/job-health.ts', null, [
    ['logs a broken invariant as a warning', '    rethrowInvariant(error)', '    void rethrowInvariant'],
  ]),
]
