/** Bugs of the log service that the node ring of the simulator finds. */
import { type Mutant, mutantsOf } from './mutant.ts'

export const NODE_MUTANTS: readonly Mutant[] = [
  ...mutantsOf('dledger/log/files/meta-store.ts', 'node', [
    [
      'does not sync term and vote',
      'await writeSlot(file, META_MAGIC, number, slot)\n    await file.sync()',
      'await writeSlot(file, META_MAGIC, number, slot)',
      1,
    ],
  ]),
  ...mutantsOf('dledger/log/files/segment.ts', 'node', [
    [
      'does not sync what it appends',
      'open(segmentPath(position), { create: true, isDurable: true })',
      'open(segmentPath(position), { create: true })',
      58,
    ],
    [
      'does not sync the name of a new segment',
      'await file.write(chunks, offset)\n    await this.#disk.syncFolder(LOG_FOLDER)',
      'await file.write(chunks, offset)',
    ],
  ]),
  ...mutantsOf('dledger/replication/write-lane.ts', 'node', [
    ['confirms a write before it is done', 'await this.#target.writeLog', 'void this.#target.writeLog'],
  ]),
  ...mutantsOf('dledger/tables/table-store.ts', 'node', [
    [
      'writes rows and applied index apart',
      'await this.#kv.batch(rows)',
      'for (const row of rows) await this.#kv.batch([row])',
      57,
    ],
  ]),
  ...mutantsOf('dledger/replication/proposals.ts', 'node', [
    [
      'says that nothing happened to what may still commit',
      "'leadership was lost before the entry committed', 'unknown'",
      "'leadership was lost before the entry committed', 'none'",
      29,
    ],
  ]),
]
