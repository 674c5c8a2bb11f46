/** Bugs that lose acknowledged messages or stop a group, and that the service ring of the simulator finds. */
import type { Mutant } from './mutant.ts'

type Bug = readonly [file: string, bug: string, from: string, to: string]

const BUGS: readonly Bug[] = [
  [
    'dledger/log/log-index.ts',
    'searches the log of an old group with 32-bit arithmetic',
    'lastNotAbove(this.#parts.length, index,',
    'lastNotAbove(this.#parts.length, index | 0,',
  ],
  [
    'broker/machine/dedupe/send-page.ts',
    'answers a repeated send with the low 32 bits of its offset',
    '.varint(offset)',
    '.varint(offset >>> 0)',
  ],
  [
    'broker/dedupe/deduplicator.ts',
    'stores a retry again whose original is in the window',
    'this.#options.view.mayBeStored(key) || ',
    '',
  ],
  [
    'broker/load-machine.ts',
    'runs on tables that it found damaged at its start',
    'if (problem !== undefined) throw new TablesDamaged(problem)',
    "if (problem === '') throw new TablesDamaged(problem)",
  ],
  [
    'dledger/tables/table-recovery.ts',
    'cannot rebuild its tables once retention has removed a segment',
    'if (index === undefined || index < baseIndex) return undefined',
    'if (index === undefined || baseIndex > 0) return undefined',
  ],
  [
    'broker/retention/floor/message-mover.ts',
    'trims a queue of young messages instead of moving a due message in it',
    'if (pointer !== undefined && (await this.#move(place, pointer))) count++',
    `await this.#log.propose(encodeCommand({ type: 'trim', queues: [{ queue: place.queue, minOffset: (place.offset + 1) as typeof place.offset }] }))`,
  ],
  [
    'backup/backup-save.ts',
    'ends the backup of a crashed member at its tables',
    'const { base, lastIndex, end } = index\n    const { applied, rows: tableRows } = await verifiedTables(disk, kv, Infinity, examineAnyLevel)',
    'const { applied, rows: tableRows } = await verifiedTables(disk, kv, Infinity, examineAnyLevel)\n    const [base, lastIndex, end] = [index.base, applied.index, index.endOf(applied.index)]',
  ],
  [
    'broker/retention/floor/late-pointers.ts',
    'deletes the delayed and transactional classic messages of a NORMAL or FIFO topic when they are due',
    'for (const { page } of view.latePages(',
    `const topic = view.topicById(view.queue(queue)?.topicId ?? 0)
    if (topic !== undefined && topic.messageType <= 2 && !topic.name.startsWith('%')) return
    for (const { page } of view.latePages(`,
  ],
  [
    'base/bytes.ts',
    'drops a byte order mark each time it loads a text',
    'fatal: true, ignoreBOM: true',
    'fatal: true, ignoreBOM: false',
  ],
]

export const CONSERVATION_MUTANTS: readonly Mutant[] = BUGS.map(([file, bug, from, to]) => ({
  bug,
  file,
  from,
  to,
  pitfall: null,
  simulated: 'service',
}))
