/** The requests of classic producers. Check-back is wired separately, with `classicCheckRelay`. */
import type { Handler } from '../api.ts'
import { copyHandlers } from './copies.ts'
import type { ProducerOptions } from './options.ts'
import { RECALL_HANDLER } from './recall.ts'
import { replyHandlers } from './reply.ts'
import { sendHandlers } from './send.ts'
import { END_TRANSACTION_HANDLER } from './transactions.ts'

/** Call it once per member. */
export function producerHandlers(options: ProducerOptions): Handler[] {
  return [
    ...sendHandlers(options),
    END_TRANSACTION_HANDLER,
    RECALL_HANDLER,
    ...replyHandlers(options),
    ...copyHandlers(options),
  ]
}
