/** Exports what a stopped member's state has and a running cluster lacks, under the contract in `src/ops/resend/resend.ts`. */
import type { DirectoryState } from './directory-state.ts'
import { batchesOf } from './export-batches.ts'
import { exportLacking, type TopicCounts } from './export-lacking.ts'
import { exportLackingEntries, type LedgerCounts } from './export-lacking-entries.ts'
import type { ExportTarget } from './export-target.ts'
import { recallLine } from './exported-line.ts'

export interface StateCounts {
  readonly topics: readonly TopicCounts[]
  readonly ledgers: readonly LedgerCounts[]
  readonly recalls: number
}

export async function exportState(state: DirectoryState, target: ExportTarget): Promise<StateCounts> {
  let recalls = 0
  for await (const sends of batchesOf(state.view.recalled.all())) {
    const isKnown = await target.cluster.wereRecalled(sends)
    for (const send of sends.filter((_, at) => isKnown[at] !== true)) {
      await target.write(recallLine(target.group, send))
      recalls++
    }
  }
  return {
    recalls,
    topics: await exportLacking(state, target),
    ledgers: await exportLackingEntries(state, target),
  }
}
