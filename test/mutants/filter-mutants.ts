/** Bugs of filters and of the message index. */
import { mutantsOf } from './mutant.ts'

export const FILTER_MUTANTS = [
  ...mutantsOf('broker/filter/sql/evaluate.ts', null, [
    ['takes NULL for false', 'if (truth === null) unknown = true', ''],
    ['finds nothing where nothing is to be missing', '? undefined : false', '? undefined : node.not'],
    ['calls two missing properties different', 'return other === null ? true : null', 'return null'],
  ]),
  ...mutantsOf('broker/filter/sql/numbers.ts', null, [
    ['rounds long integers', 'if (digits <= SAFE_DIGITS) return', 'if (digits <= LONG_DIGITS) return'],
  ]),
  ...mutantsOf('broker/filter/sql/sql-filter.ts', null, [
    [
      'matches what is unknown',
      'this.#program.evaluate(texts) === true',
      'this.#program.evaluate(texts) !== false',
    ],
  ]),
  ...mutantsOf('broker/filter/sql/message-properties.ts', null, [
    ['takes a property for one with a longer name', 'name.byteLength === end - start && ', ''],
  ]),
  ...mutantsOf('broker/query/message-index.ts', null, [
    ['deletes runs during a replay', 'if (applied() < this.#rows.reach) return', ''],
    ['skips a message that is not in memory', 'offset === next &&', ''],
    ['leaves a burst unindexed', 'queueMicrotask(() => this.#indexApplied())', 'void 0'],
    ['finds what retention took away', 'offset >= live.minOffset', 'offset >= 0'],
  ]),
  ...mutantsOf('broker/query/index-store.ts', null, [
    ['keeps runs of which nothing is left', 'if (run.witness === undefined) await', 'if (false) await'],
    ['stores a run over the one before', 'this.#summary.lastRun + 1', 'this.#summary.lastRun'],
  ]),
  ...mutantsOf('broker/query/word-run.ts', null, [
    [
      'forgets a word that waits',
      'let i = this.#size - 1; i >= 0; i--) {\n      if',
      'let i = this.#size - 1; i > 0; i--) {\n      if',
    ],
    [
      'tells the end of a queue too low',
      'this.#ends.set(queue, offset + 1)',
      'this.#ends.set(queue, offset)',
    ],
  ]),
  ...mutantsOf('broker/query/trace-events.ts', null, [
    [
      'tells of acks of older deliveries',
      'held?.attempt === attemptOf(attempt) && held.visibleAtMs',
      'held !== undefined && held.visibleAtMs',
    ],
  ]),
]
