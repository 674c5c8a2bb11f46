/**
 * Proposes the steps of bulk operations on the leader (`machine/bulk-operation.ts`). The caller of a deletion or reset
 * drives the operation and waits for it. A background job completes an operation whose caller is gone.
 */
import type { LogIndex } from '../base/brand.ts'
import { BrokerError } from '../base/errors.ts'
import { BULK_STEP_COST_MAX } from '../base/limits.ts'
import type { Clock, Logger } from '../base/ports.ts'
import type { Applied } from '../dledger/replication/proposals.ts'
import { LeaderJob } from './leader-job.ts'
import type { Command, Floor, Purge, ReleaseClient, Reply, Trim } from './machine/commands.ts'
import { encodeCommand } from './machine/index.ts'
import type { MachineView } from './machine/machine-view.ts'
import type { ReplicatedLog } from './replicated-log.ts'

const CHECK_INTERVAL_MS = 1_000

export interface BulkLog {
  readonly view: Pick<MachineView, 'bulkOperation' | 'bulkItems'>
  readonly log: Pick<ReplicatedLog, 'propose'>
}

/**
 * Proposes a command and resolves once it has taken effect, however many steps it or an operation before it takes.
 * Throws as `propose` does; an operation that has started completes even then.
 */
export async function proposeInSteps(options: BulkLog, command: Command): Promise<Applied<Reply>> {
  for (;;) {
    const applied = await options.log.propose(encodeCommand(command))
    const { reply } = applied
    if (reply.type !== 'inProgress') return applied
    const lastStep = await complete(options, reply.operation).catch((error: unknown) => {
      // A refused step does not fail the operation, which the background job completes.
      throw reply.isOwn ? withUnknownOutcome(error, 'has started and completes in the background') : error
    })
    // A reset is proposed once more for its reply: as a repeat, it changes nothing.
    if (reply.isOwn && command.type !== 'resetOffsets') return lastStep
  }
}

async function complete({ view, log }: BulkLog, operation: LogIndex): Promise<Applied<Reply>> {
  for (;;) {
    const applied = await log.propose(encodeCommand({ type: 'bulkStep', operation, items: view.bulkItems() }))
    if (applied.reply.type !== 'inProgress') return applied
  }
}

/** Proposes a floor, a trim or a purge until all of its work is done. Throws as `propose` does. */
export async function proposeUntilFinished(
  log: BulkLog['log'],
  command: Floor | Trim | Purge,
): Promise<void> {
  while ((await log.propose(encodeCommand(command))).reply.type === 'unfinished');
}

/** Releases the claims of a terminating client: in steps while it holds many, then all that remain. */
export async function releaseClientInSteps(
  { view, log }: { readonly view: Pick<MachineView, 'heldBy'>; readonly log: BulkLog['log'] },
  command: ReleaseClient,
): Promise<void> {
  for (;;) {
    const deliveries = view.heldBy(command.client, command.groupId, BULK_STEP_COST_MAX)
    if (deliveries.length < BULK_STEP_COST_MAX) break
    await log.propose(encodeCommand({ type: 'release', deliveries, counts: true }))
  }
  await log.propose(encodeCommand(command))
}

/** Runs a call that commits several commands, through the log that `work` gets. After the first, it fails as partly done. */
export async function inBatches(
  log: BulkLog['log'],
  work: (batches: BulkLog['log']) => Promise<void>,
): Promise<void> {
  // It includes the commands in flight, which can commit after the refusal of another has failed the call.
  let acceptedCount = 0
  const propose: BulkLog['log']['propose'] = async (command) => {
    acceptedCount++
    let applied: Applied<Reply> | undefined
    try {
      applied = await log.propose(command)
      return applied
    } finally {
      if (applied === undefined || applied.reply.type === 'refused') acceptedCount--
    }
  }
  await work({ propose }).catch((error: unknown) => {
    throw acceptedCount > 0 ? partlyDone(error) : error
  })
}

/** The failure of a call that has committed a part of its work. The outcome `none` would deny that part. */
export function partlyDone(error: unknown): unknown {
  return withUnknownOutcome(error, 'is partly done, and a repeat finishes it')
}

function withUnknownOutcome(error: unknown, progress: string): unknown {
  if (!(error instanceof BrokerError)) return error
  const message = `the operation ${progress}: ${error.message}`
  return new BrokerError(error.code, message, { outcome: 'unknown', cause: error })
}

export class BulkDriver extends LeaderJob {
  constructor(options: BulkLog & { readonly clock: Clock; readonly logger: Logger }) {
    super({
      ...options,
      name: 'bulk_operations',
      phrase: 'a deletion or offset reset could not be completed',
      everyMs: CHECK_INTERVAL_MS,
      isDue: () => options.view.bulkOperation !== undefined,
      round: async () => {
        const { bulkOperation } = options.view
        if (bulkOperation !== undefined) await complete(options, bulkOperation)
      },
    })
  }
}
