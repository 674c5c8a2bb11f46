/** Bugs in how retention finds what it must move, and in how readers pass messages that cannot be read. */
import { type Mutant, mutantsOf } from './mutant.ts'

export const RETENTION_MUTANTS: readonly Mutant[] = [
  ...mutantsOf('broker/machine/queue/late-pages.ts', null, [
    [
      'misses a late pointer that enters a page after it was read',
      'Math.min(this.#at(at + 1), position)',
      'this.#at(at + 1)',
    ],
  ]),
  ...mutantsOf('broker/machine/queue/load-pages.ts', null, [
    [
      'forgets late pointers in summarized pages',
      'for (const page of late) this.#addLate(queue, page)',
      'void late',
    ],
  ]),
  ...mutantsOf('broker/machine/queue/head-sizes.ts', null, [
    ['accepts a size that was measured before a trim', 'queue.minOffset === head.start && ', ''],
  ]),
  ...mutantsOf('broker/machine/queue/page-summaries.ts', null, [
    ['forgets the size of summarized pages', 'messageBytes: uint64At(value, SIZE_AT)', 'messageBytes: 0'],
  ]),
  ...mutantsOf('broker/retention/retention.ts', null, [
    [
      'completes an interrupted compaction as retention',
      'if (view.isCompacting) return { target: rising }',
      '',
    ],
    ['counts the copies of a compaction toward the size', '? view.copiedBytesFrom(position) :', '? 0 :'],
    [
      'exempts the copies of a compaction from any size, however low',
      '(floor) <= configured',
      '(floor) >= 0',
    ],
    [
      'keeps compacted messages beyond their time',
      'if (this.#hasCompacted) await',
      'if (view.level < 0) await',
    ],
  ]),
  ...mutantsOf('broker/retention/live-data.ts', null, [
    [
      'compacts without the messages that only a group holds',
      'Array.from(view.stranded())',
      'Array.from(view.stranded()).slice(0, 0)',
    ],
  ]),
  ...mutantsOf('broker/machine/consume/redrive.ts', null, [
    ['redrives a selected dead letter again', 'state.redriven.of(queue.queue).has(next) || ', ''],
  ]),
  ...mutantsOf('health/status/disk-forecast.ts', null, [
    ['predicts a full disk for a log at its steady size', 'bytesPerMs - logBytes / ageMs', 'bytesPerMs'],
  ]),
  ...mutantsOf('broker/retention/queue-trimmer.ts', null, [
    [
      'leaves expired messages behind a late one',
      'if (entry.sinceSeconds === 0) first',
      'if (entry.sinceSeconds < 0) first',
    ],
    [
      'moves retries that were consumed',
      'Math.min(end, this.#takenEnd(group, queue))',
      'Math.min(0, this.#takenEnd(group, queue))',
    ],
  ]),
  ...mutantsOf('broker/queue/message-reader.ts', null, [
    ['skips an unreadable message silently', 'this.#unreadable?.add(queue, offset)', 'void this.#unreadable'],
  ]),
  ...mutantsOf('broker/retention/retention.ts', null, [
    [
      'finds unreadable messages only when the floor rises',
      'level === this.#searchedLevel',
      'level >= this.#searchedLevel',
    ],
  ]),
  ...mutantsOf('health/status/describe-member.ts', null, [
    ['stays healthy after finding an unreadable message', '...facts.broker.unreadable.problems, ', ''],
  ]),
  ...mutantsOf('broker/queue/unreadable-messages.ts', null, [
    [
      'degrades a rolling upgrade for an unreadable message',
      'level >= UNREADABLE_MESSAGES_LEVEL',
      'level >= UNREADABLE_MESSAGES_LEVEL - 1',
    ],
  ]),
  ...mutantsOf('broker/machine/consume/dead-letters.ts', null, [
    ['keeps a claim on deleted bytes for ever', 'if (endIfUnreadable(state, held, position)) continue', ''],
  ]),
]
