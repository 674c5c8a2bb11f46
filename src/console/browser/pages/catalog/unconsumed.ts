/** The number of unconsumed messages that the confirmation of a deletion shows. */
import { formatNumber, rpc } from '../../kit/index.ts'
import { shared } from './strings.ts'

/** For a purge or a deletion of the topic. */
export function withUnconsumedOfTopic(body: string, name: string): Promise<string> {
  return withCount(body, async () => {
    const counts = await rpc('dledger.v1.Storage/PurgeTopic', { name, dryRun: true })
    const { unconsumedMessages, delayedMessages } = counts
    return unconsumedMessages === undefined ? undefined : unconsumedMessages + delayedMessages
  })
}

export function withUnconsumedOfGroup(body: string, group: string): Promise<string> {
  return withCount(body, async () => {
    const { lag, delayedRetries, coverage } = await rpc('dledger.v1.Admin/InspectGroup', { group })
    return coverage?.missing.length ? undefined : lag + delayedRetries
  })
}

/** A count that fails must not prevent the deletion, which reports its own errors. */
async function withCount(body: string, count: () => Promise<number | undefined>): Promise<string> {
  const messages = await count().catch(() => undefined)
  return `${body} ${messages === undefined ? shared.unconsumedUnknown : shared.unconsumed(formatNumber(messages))}`
}
