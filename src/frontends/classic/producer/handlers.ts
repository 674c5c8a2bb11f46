/** The requests of classic producers. Check-back is wired separately, with `classicCheckRelay`. */
import type { Handler } from '../api.ts'
import { copyHandlers } from './copies.ts'
import type { ProducerOptions } from './options.ts'
import { recallHandler } from './recall.ts'
import { replyHandlers } from './reply.ts'
import { sendHandlers } from './send.ts'
import { endTransactionHandler } from './transactions.ts'

/** Call it once per member. */
export function producerHandlers(options: ProducerOptions): Handler[] {
  return [
    ...sendHandlers(options),
    endTransactionHandler(options),
    recallHandler(options),
    ...replyHandlers(options),
    ...copyHandlers(options),
  ]
}
