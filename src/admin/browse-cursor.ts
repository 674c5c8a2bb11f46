/** Positions in queues as text for a URL or a command line: `QUEUE.OFFSET.BROKER_GROUP`, separated by commas. */
import { BrokerError } from '../base/errors.ts'
import type { QueuePlace } from '../rpc/generated/query-types.ts'

/** The empty text stands for no positions. */
export function encodeCursor(places: readonly QueuePlace[]): string {
  return places
    .map(({ queueId, offset, brokerGroup = '' }) => `${queueId}.${offset}.${brokerGroup}`)
    .join(',')
}

/** Throws BAD_REQUEST for text that `encodeCursor` does not produce. */
export function decodeCursor(cursor: string): QueuePlace[] {
  if (cursor === '') return []
  return cursor.split(',').map((part) => {
    const [, queueId, offset, brokerGroup] = /^(\d{1,9})\.(\d{1,16})\.(.*)$/.exec(part) ?? []
    if (!Number.isSafeInteger(Number(offset))) throw invalidCursor()
    return { queueId: Number(queueId), offset: Number(offset), ...(brokerGroup && { brokerGroup }) }
  })
}

/** The error for a cursor that was edited or truncated. */
export function invalidCursor(): BrokerError {
  return new BrokerError('BAD_REQUEST', 'the page cursor is invalid; start again from the first page')
}
