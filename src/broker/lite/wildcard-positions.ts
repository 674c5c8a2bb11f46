/** The leader's job that completes the binding of wildcard groups, also of those whose clients are not running. */
import type { BrokerContext } from '../context.ts'
import { LeaderJob } from '../leader-job.ts'
import type { LiteOperations } from './lite-operations.ts'

const RETRY_MS = 1_000

export interface WildcardPositionsOptions extends Pick<BrokerContext, 'view' | 'clock' | 'logger'> {
  readonly lite: Pick<LiteOperations, 'completeBinding'>
}

export class WildcardPositions extends LeaderJob {
  constructor({ view, lite, clock, logger }: WildcardPositionsOptions) {
    super({
      clock,
      logger,
      name: 'lite_wildcards',
      phrase: 'a wildcard group could not get its positions in lite topics',
      everyMs: RETRY_MS,
      // A deletion in steps removes positions before it ends the binding.
      isDue: () => view.bulkOperation === undefined && view.incompleteWildcards().next().done !== true,
      round: async () => {
        for (const groupId of Array.from(view.incompleteWildcards())) await lite.completeBinding(groupId)
      },
    })
  }
}
