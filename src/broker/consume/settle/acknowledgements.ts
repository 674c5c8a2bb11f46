/**
 * Proposes acknowledgements, and gives those that start together one command. Each keeps its request key and its result, so a
 * retry may share a command with any others.
 */
import { assert } from '../../../base/assert.ts'
import { notLeader } from '../../../base/errors.ts'
import type { Applied } from '../../../dledger/replication/proposals.ts'
import { expectReply } from '../../catalog/name-resolver.ts'
import type { BrokerContext } from '../../context.ts'
import type { AckRequest } from '../../leader-port.ts'
import type { MergedAck, Receipt, Reply, RequestKey } from '../../machine/commands.ts'
import { encodeCommand } from '../../machine/index.ts'
import type { PushBatches } from '../receive/push-batches.ts'

/** How long an acknowledgement that blocks no caller waits for the entry of another command. */
export const ACK_DEFERRAL_MS = 20
/** Only a single request makes a command with more receipts. */
export const MERGED_RECEIPTS_MAX = 1024
const RESOLVED: Promise<void> = Promise.resolve()

/** The requests of one command. */
interface Run {
  readonly request: RequestKey
  readonly merged: MergedAck[]
  readonly receipts: Receipt[]
  isDeferred: boolean
  /** Resolves when the command is applied. */
  applied: Promise<Applied<Reply>> | undefined
}

export class Acknowledgements {
  readonly #context: Pick<BrokerContext, 'view' | 'log'>
  readonly #batches: PushBatches
  readonly #acceptsLate: boolean
  /** The run that is not proposed yet. */
  #open: Run | undefined

  /** `acceptsLate` applies to a whole command, so each value needs its own instance. */
  constructor(context: Pick<BrokerContext, 'view' | 'log'>, batches: PushBatches, acceptsLate = false) {
    this.#context = context
    this.#batches = batches
    this.#acceptsLate = acceptsLate
  }

  /** Returns whether each receipt was valid, after the commit. */
  async add({ requestKey, clientId, receipts, isDeferrable }: AckRequest): Promise<readonly boolean[]> {
    const { view, log } = this.#context
    if (!log.leading) throw notLeader()
    let count = 0
    for (const receipt of receipts) if (receipt !== undefined) count++
    if (count === 0) return receipts.map(() => false)
    if (this.#open !== undefined && this.#open.receipts.length + count > MERGED_RECEIPTS_MAX) this.flush()
    let next = this.#open?.receipts.length ?? 0
    this.#open?.merged.push({ request: requestKey, start: next })
    this.#open ??= { request: requestKey, merged: [], receipts: [], isDeferred: true, applied: undefined }
    const run = this.#open
    assert(run.applied === undefined, 'a request joins only a run that is not proposed')
    for (const receipt of receipts) {
      if (receipt === undefined) continue
      run.receipts.push(receipt)
      // In a lane, the next message waits for this acknowledgement.
      run.isDeferred &&= isDeferrable === true && !view.hasLanes(receipt.groupId, receipt.queue)
    }
    // The other requests of the caller's loop join the run meanwhile.
    await RESOLVED
    const { valid } = expectReply((await (run.applied ?? this.#propose(run))).reply, 'acked')
    const results: boolean[] = []
    for (const receipt of receipts) results.push(receipt !== undefined && valid[next++] === true)
    this.#batches.acknowledged(clientId, receipts, results)
    return results
  }

  /** Proposes the requests that were added so far, so that the caller's next command does not overtake them. */
  flush(): void {
    if (this.#open !== undefined) void this.#propose(this.#open)
  }

  #propose(run: Run): Promise<Applied<Reply>> {
    const { log } = this.#context
    const { request, receipts, isDeferred } = run
    assert(run.applied === undefined, 'a run is proposed once')
    assert(run.merged.length === 0 || receipts.length <= MERGED_RECEIPTS_MAX, 'a merged run is bounded')
    if (this.#open === run) this.#open = undefined
    const inRanges = receipts.length > 1
    const merged = run.merged.length > 0 ? run.merged : undefined
    const command = encodeCommand({
      type: 'ack',
      request,
      receipts,
      inRanges,
      merged,
      acceptsLate: this.#acceptsLate,
    })
    run.applied = log.propose(isDeferred ? { ...command, isDeferred, deferralMs: ACK_DEFERRAL_MS } : command)
    return run.applied
  }
}
