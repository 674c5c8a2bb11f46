/** Loads a member's state machines from its tables: the broker machine and the embedded ledger machine. */
import { assert } from '../base/assert.ts'
import { BrokerError, messageOf } from '../base/errors.ts'
import type { Kv, KvRows } from '../base/ports.ts'
import type { IndexedDigest } from '../base/row-audit.ts'
import { BrokerMachine, MACHINE_ROWS_END, MACHINE_ROWS_START, MachineDigester } from './machine/index.ts'
import type { PageSummary } from './machine/queue/page-summaries.ts'
import { StateLoader } from './machine/rows/loader.ts'
import { TablesDamaged } from '../dledger/tables/tables-damaged.ts'
import { LedgerMachine } from './machine/ledger/index.ts'

export interface LoadedMachine {
  readonly machine: BrokerMachine
  readonly ledgers: LedgerMachine
  /** A sentence for each inconsistency in the tables. */
  readonly problems: readonly string[]
  readonly rowCount: number
}

export function loadMachine(kv: Kv): Promise<LoadedMachine> {
  return machineOf(kv.scan(MACHINE_ROWS_START, MACHINE_ROWS_END))
}

/**
 * As `loadMachine`, but rejects with DATA_DAMAGED unless the rows are exactly those that were written. Intact rows of a newer
 * version reject with `UnknownVersionError`.
 */
export async function loadVerifiedMachine(kv: Kv): Promise<LoadedMachine> {
  const loaded = await loadMachine(kv).catch(async (error: unknown) => {
    // A damaged row can fail the loader in any way, or look like a newer version. The digest distinguishes the two.
    if (error instanceof BrokerError || (await addUpToDigest(kv))) throw error
    throw new TablesDamaged(messageOf(error), error)
  })
  const [problem] = loaded.problems
  if (problem !== undefined) throw new TablesDamaged(problem)
  return loaded
}

async function addUpToDigest(kv: Kv): Promise<boolean> {
  const digester = new MachineDigester()
  for await (const rows of kv.scan(MACHINE_ROWS_START, MACHINE_ROWS_END)) {
    for (const [key, value] of rows) digester.add(key, value)
  }
  return digester.digest() !== undefined
}

/**
 * The index and digest of the machine that these rows load to, from a dry run of the loader. Rejects with DATA_DAMAGED when
 * they do not load. `pause` is awaited between steps of the work.
 */
export async function examineRows(chunks: KvRows, pause?: () => Promise<void>): Promise<IndexedDigest> {
  const loader = new StateLoader({}, (rows) => new LedgerMachine(rows), true)
  for await (const rows of chunks) for (const [key, value] of rows) loader.add(key, value)
  const steps = loader.build()
  let step = steps.next()
  for (; step.done !== true; step = steps.next()) await pause?.()
  const { state, problems } = step.value
  if (problems.length > 0) throw new BrokerError('DATA_DAMAGED', `The rows are damaged: ${problems[0] ?? ''}`)
  // An empty machine has no rows, yet its meta row counts for its digest.
  return state.appliedIndex === 0
    ? new BrokerMachine().digests().applied
    : { index: state.appliedIndex, digest: state.rows.digest.text() }
}

/** Loads the machines from these rows. Each summary replaces pages that are omitted from them. */
export async function machineOf(
  chunks: KvRows,
  summaries: readonly PageSummary[] = [],
): Promise<LoadedMachine> {
  const parts: LedgerMachine[] = []
  const loader = BrokerMachine.loader({}, (rows) => {
    const made = new LedgerMachine(rows)
    parts.push(made)
    return made
  })
  for (const summary of summaries) loader.addSummary(summary)
  let rowCount = 0
  for await (const rows of chunks) {
    for (const [key, value] of rows) loader.add(key, value)
    rowCount += rows.length
  }
  const { machine, problems } = loader.finish()
  const [ledgers] = parts
  assert(ledgers !== undefined, 'the state machine includes the ledger machine')
  return { machine, ledgers, problems, rowCount }
}
