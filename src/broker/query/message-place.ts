/** What an index leads to. Pure. */
import type { QueueOffset } from '../../base/brand.ts'
import type { QueueNumber } from '../machine/commands.ts'

/** A message, by its place. */
export interface MessagePlace {
  readonly queue: QueueNumber
  readonly offset: QueueOffset
}

/** A message that was found, without its bytes: many of them take little memory. */
export interface Sighting extends MessagePlace {
  readonly topic: string
  readonly queueId: number
  readonly storedAtMs: number
  /** When it came into the queue: later than it was stored if it was delayed, committed or given up. */
  readonly arrivedAtMs: number
}
