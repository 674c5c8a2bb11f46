/**
 * The commands that store a batch that is too large for one entry.
 *
 * pointer: u64 position, u32 size, u32 tag hash, u32 order hash, u8 message type. From level 13 the highest bit of the
 * type is set if the message is for MQTT subscribers.
 */
import type { LogPosition } from '../../../base/brand.ts'
import type { TopicId } from '../primitives.ts'

export const STAGED_POINTER_BYTES = 21
export const STAGED_FOR_MQTT = 0x80

/** Puts messages into the log and changes no state. Unless `appendStaged` points to them, nothing ever reads them. */
export interface StageMessages {
  readonly type: 'stageMessages'
  readonly messages: Uint8Array
}

/** The log position of the first staged message. */
export interface Staged {
  readonly type: 'staged'
  readonly position: LogPosition
}

/** Appends staged messages to one queue, all or none. The reply is that of the first message. */
export interface AppendStaged {
  readonly type: 'appendStaged'
  readonly topicId: TopicId
  readonly queueId: number
  /** The stored header of the first message, which stands for the batch in the deduplication window. */
  readonly firstHeader: Uint8Array
  readonly pointers: Uint8Array
}
