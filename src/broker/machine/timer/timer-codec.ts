/** The layouts of a timer in the four versions of the timer commands. */
import {
  checked,
  converted,
  FLAG,
  type Layout,
  list32,
  struct,
  U16,
  U32,
  U64,
  U8,
} from '../../../base/encoding/layout.ts'
import { MILLIS, POINTER_FIELDS } from '../codec/fields.ts'
import type { Timer } from '../commands.ts'

/** The encoded size of a timer in version 1. */
export const TIMER_BYTES = 36

const NO_QUEUE = 0xff
export const NO_WIDE_QUEUE = 0xffff
const TIMER_FIELDS = { id: U64, dueMs: MILLIS, topicId: U32, ...POINTER_FIELDS }

/** Version 2 adds a u8 queue id, and version 3 a u16 instead. The highest value means no queue. Version 4 adds `isForMqtt`. */
export function timerLayout(version: number): Layout<Timer> {
  if (version === 1) return struct(TIMER_FIELDS)
  if (version === 4)
    return converted(
      struct({ timer: timerLayout(3), isForMqtt: FLAG }),
      (timer: Timer) => ({ timer, isForMqtt: timer.isForMqtt === true }),
      ({ timer, isForMqtt }) => (isForMqtt ? { ...timer, isForMqtt } : timer),
    )
  const none = version === 2 ? NO_QUEUE : NO_WIDE_QUEUE
  return converted(
    struct({ ...TIMER_FIELDS, queueId: version === 2 ? U8 : U16 }),
    (timer: Timer) => ({ ...timer, queueId: timer.queueId ?? none }),
    ({ queueId, ...timer }) => (queueId === none ? timer : { ...timer, queueId }),
  )
}

/** Reading refuses a newer version than the timers need, so that `timerListBytes` is exact. */
export function timerList(version: number): Layout<readonly Timer[]> {
  const fault = 'the version of a timer list does not match its timers'
  return checked(list32(timerLayout(version)), (timers) => timerVersionOf(timers) === version, fault)
}

/** The bytes that a timer's optional fields need. Each version of the commands and of the row has one more than the last. */
export function optionalBytes({ queueId, isForMqtt }: Timer): number {
  if (isForMqtt === true) return 3
  if (queueId === undefined) return 0
  return queueId < NO_QUEUE ? 1 : 2
}

/** The oldest version of a command that can hold these timers. */
export function timerVersionOf(timers: readonly Timer[]): number {
  return 1 + timers.reduce((bytes, timer) => Math.max(bytes, optionalBytes(timer)), 0)
}

/** The encoded size of a list of these timers. */
export function timerListBytes(timers: readonly Timer[]): number {
  return 4 + timers.length * (TIMER_BYTES + timerVersionOf(timers) - 1)
}
