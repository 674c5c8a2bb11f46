/** The result types of index lookups. Pure. */
import type { QueueOffset } from '../../base/brand.ts'
import type { QueueNumber } from '../machine/commands.ts'

/** The location of a message. */
export interface MessageLocation {
  readonly queue: QueueNumber
  readonly offset: QueueOffset
}

/** A message that was found, without its bytes, to save memory. */
export interface MessageMatch extends MessageLocation {
  readonly topic: string
  readonly queueId: number
  readonly storedAtMs: number
  /** When it entered the queue: after its store time if it was delayed, transactional or dead-lettered. */
  readonly arrivedAtMs: number
}
