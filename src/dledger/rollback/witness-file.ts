/**
 * The file `log/witness`: the evidence by which rollbacks are detected. Raft does not depend on it, so it is written
 * lazily. A file that is damaged or of another cluster id counts as empty, because a failover lowers terms and cuts logs.
 */
import { z } from 'zod'
import { logIndex, type NodeId, term, type Term } from '../../base/brand.ts'
import type { Disk } from '../../base/ports.ts'
import { Mutex } from '../../base/tasks/mutex.ts'
import type { EntryMark, TermRun } from '../../raft/index.ts'
import { readJson, replaceJson } from './json-file.ts'
import type { Watermark } from './testimony.ts'

/** The term starts take up to a quarter of a greeting. */
export const TERM_STARTS_MAX = 64

const NAME = 'witness'
const UINT = z.int().min(0)
const SCHEMA = z.object({
  version: z.literal(1),
  clusterId: z.string(),
  peers: z.record(z.string(), z.object({ term: UINT, index: UINT })),
  termStarts: z
    .array(z.object({ index: UINT.transform(logIndex), term: UINT.transform(term) }))
    .max(TERM_STARTS_MAX),
  generation: z.string().optional(),
  /** An operator has accepted the loss of entries of terms up to this one. */
  clearedTerm: UINT.optional(),
  /** The last rollback that this member found. */
  notice: z.object({ atMs: UINT, text: z.string() }).optional(),
})

type Content = z.infer<typeof SCHEMA>

export class WitnessFile {
  readonly content: Content
  readonly #disk: Disk
  readonly #writes = new Mutex()
  #written: string

  private constructor(disk: Disk, content: Content) {
    this.#disk = disk
    this.content = content
    this.#written = JSON.stringify(content)
  }

  static async open(disk: Disk, clusterId: string): Promise<WitnessFile> {
    const found = await readJson(disk, NAME, SCHEMA)
    const isUsable = typeof found !== 'string' && found.clusterId === clusterId
    return new WitnessFile(disk, isUsable ? found : { version: 1, clusterId, peers: {}, termStarts: [] })
  }

  watermarkOf(peer: NodeId): Watermark {
    return this.content.peers[peer] ?? { term: 0, index: 0 }
  }

  /** A later term replaces the index, because a member that has entered doubt continues in one with a shorter log. */
  saw(peer: NodeId, mark: Watermark): void {
    const known = this.watermarkOf(peer)
    if (mark.term > known.term || (mark.term === known.term && mark.index > known.index))
      this.content.peers[peer] = { term: mark.term, index: mark.index }
  }

  /** Adds the terms that have begun in the committed log, and returns all remembered starts. */
  noteTerms(runs: readonly TermRun[], commitIndex: number): readonly EntryMark[] {
    const { termStarts } = this.content
    for (const run of runs.slice(-TERM_STARTS_MAX)) {
      if (run.first <= commitIndex && run.term > (termStarts.at(-1)?.term ?? 0))
        termStarts.push({ index: run.first, term: run.term })
    }
    termStarts.splice(0, termStarts.length - TERM_STARTS_MAX)
    return termStarts
  }

  /** Writes the content if it has changed. Rejects with the disk's error. */
  save(): Promise<void> {
    return this.#writes.run(async () => {
      const text = JSON.stringify(this.content)
      if (text !== this.#written) await replaceJson(this.#disk, NAME, this.content)
      this.#written = text
    })
  }
}

/** Keeps the peers' memory of the lost entries from renewing a doubt that an operator clears. The member must be stopped. */
export async function recordClearedDoubt(disk: Disk, clusterId: string, doubtTerm: Term): Promise<void> {
  const file = await WitnessFile.open(disk, clusterId)
  file.content.clearedTerm = doubtTerm
  await file.save()
}
