/** Decides whether a run of `migrate` proves that the new cluster has every unconsumed message. Pure. */
import type { MigrationReport } from './migration.ts'

type Count = 'copied' | 'verified' | 'missing' | 'duplicates' | 'deferred'

export interface MigrationProof {
  /** The totals of all topics. */
  readonly counts: Readonly<Record<Count, number>>
  /** Whether an entry of the catalog or a topic has failed. */
  readonly hasProblems: boolean
  /** The number of obstacles that were not accepted. */
  readonly obstacles: number
  readonly isProven: boolean
}

export function proofOf(report: MigrationReport): MigrationProof {
  const total = (count: Count): number => report.topics.reduce((sum, topic) => sum + topic[count], 0)
  const counts = {
    copied: total('copied'),
    verified: total('verified'),
    missing: total('missing'),
    duplicates: total('duplicates'),
    deferred: total('deferred'),
  }
  const hasProblems =
    report.catalog.some(({ action }) => action === 'fail') ||
    report.topics.some(({ problems }) => problems.length > 0)
  const obstacles = report.obstacles.filter(({ accepted }) => !accepted).length
  const isProven =
    !hasProblems && obstacles === 0 && counts.missing + counts.duplicates + counts.deferred === 0
  return { counts, hasProblems, obstacles, isProven }
}
