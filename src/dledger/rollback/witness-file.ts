/**
 * The file `log/witness`: the evidence by which rollbacks are detected. Raft does not depend on it, so it is written
 * lazily. A file that is damaged or of another cluster id counts as empty, because a failover lowers terms and cuts logs.
 */
import { z } from 'zod'
import { logIndex, type NodeId, term, type Term } from '../../base/brand.ts'
import type { Disk } from '../../base/ports.ts'
import { Mutex } from '../../base/tasks/mutex.ts'
import { LOG_FOLDER } from '../log/files/segment.ts'
import {
  committedMarks,
  excludes,
  type History,
  type HistoryMark,
  markAt,
  type OutlinedLog,
  pendingMarks,
} from './history.ts'
import { readJson, replaceJson } from './json-file.ts'
import type { Watermark } from './testimony.ts'

/** The term starts take up to half of a greeting. */
export const TERM_STARTS_MAX = 64

const NAME = 'witness'
export const WITNESS_PATH = `${LOG_FOLDER}/${NAME}`
const UINT = z.int().min(0)
const TERM = UINT.transform(term)
const MARK = z.object({ index: UINT.transform(logIndex), term: TERM })
const CRC = z.uint32().optional()
const SCHEMA = z.object({
  version: z.literal(1),
  clusterId: z.string(),
  peers: z.record(z.string(), z.object({ term: UINT, index: UINT })),
  termStarts: z.array(MARK.extend({ previousTerm: TERM.optional(), secondCrc: CRC })).max(TERM_STARTS_MAX),
  /** After a power cut, the tables may know less. */
  committed: MARK.extend({ crc: CRC, byTerm: TERM.optional() }).optional(),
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

  /** Updates the outline of the log, which is durable and committed up to `commitIndex`, and returns it. */
  noteHistory(log: OutlinedLog, commitIndex: number, currentTerm: Term): History {
    const { content } = this
    this.#forgetLost(log)
    const { termStarts } = content
    const last = Math.max(commitIndex, content.committed?.index ?? 0, termStarts.at(-1)?.index ?? 0)
    const mark = markAt(log, logIndex(last))
    if (mark !== undefined && last !== content.committed?.index)
      content.committed = { ...mark, byTerm: currentTerm }
    for (const run of log.termRuns.slice(-TERM_STARTS_MAX)) {
      if (run.first <= last && run.term > (termStarts.at(-1)?.term ?? 0))
        termStarts.push({ index: run.first, term: run.term })
    }
    termStarts.splice(0, termStarts.length - TERM_STARTS_MAX)
    for (const start of termStarts.filter(({ index }) => index > log.base.index)) {
      start.previousTerm ??= log.termOf(logIndex(start.index - 1))
      const second = start.index < last ? markAt(log, logIndex(start.index + 1)) : undefined
      if (second?.term === start.term) start.secondCrc ??= second.crc
    }
    return { termStarts, committed: content.committed, pending: pendingMarks(log, last) }
  }

  /** A damaged tail can take committed entries with it, and the group may have continued without them. */
  #forgetLost(log: OutlinedLog): void {
    const { content } = this
    const isHeld = (mark: HistoryMark): boolean => {
      const held = markAt(log, logIndex(Math.max(mark.index, log.base.index)))
      return held !== undefined && !excludes(mark, held)
    }
    content.termStarts = content.termStarts.filter((start) =>
      committedMarks({ termStarts: [start] }).every(isHeld),
    )
    if (content.committed !== undefined && !isHeld(content.committed)) content.committed = undefined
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
