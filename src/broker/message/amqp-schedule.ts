/** Finds when an AMQP message is due, by the annotations and properties of Qpid JMS, Artemis, ActiveMQ and Service Bus. */
import { DESCRIPTOR } from '../../base/amqp/descriptors.ts'
import { AmqpReader } from '../../base/amqp/reader.ts'
import type { Value } from '../../base/amqp/types.ts'
import { AmqpWriter } from '../../base/amqp/writer.ts'
import { BrokerError } from '../../base/errors.ts'

/** A `time` counts from the epoch and a `delay` from the send, both in milliseconds. */
export const SCHEDULE_KEYS: ReadonlyMap<unknown, 'time' | 'delay' | 'repetition'> = new Map([
  ['x-opt-scheduled-enqueue-time', 'time'],
  ['_AMQ_SCHED_DELIVERY', 'time'],
  ['x-opt-delivery-delay', 'delay'],
  ['AMQ_SCHEDULED_DELAY', 'delay'],
  ['x-opt-delivery-repeat', 'repetition'],
  ['x-opt-delivery-cron', 'repetition'],
  ['AMQ_SCHEDULED_REPEAT', 'repetition'],
  ['AMQ_SCHEDULED_CRON', 'repetition'],
] as const)

/** The latest time that the entries ask for, or 0. Throws BAD_REQUEST for a schedule that cannot be served. */
export function scheduledMsOf(entries: ReadonlyMap<string, Value> | undefined, nowMs: number): number {
  if (entries === undefined) return 0
  let dueMs = 0
  for (const key of entries.keys()) {
    const meaning = SCHEDULE_KEYS.get(key)
    if (meaning === undefined) continue
    const number = Math.ceil(Number(entries.get(key)?.value))
    if (number === 0) continue
    if (meaning === 'repetition')
      throw new BrokerError('BAD_REQUEST', `${key}: repeated delivery is not supported`)
    if (Number.isNaN(number)) throw new BrokerError('BAD_REQUEST', `${key} is not a number`)
    dueMs = Math.max(dueMs, meaning === 'delay' ? nowMs + number : number)
  }
  return dueMs
}

/** Removes the relative delays from `Sections.head`, because a consumer that forwards the message would repeat them. */
export function withoutDelays(head: Uint8Array): Uint8Array {
  const into = new AmqpWriter(head.length)
  let hasDelay = false
  for (const reader = new AmqpReader(head); reader.hasMore;) {
    const descriptor = reader.descriptor()
    into.descriptor(descriptor)
    if (descriptor === DESCRIPTOR.properties) {
      into.encoded(reader.encoded())
      continue
    }
    into.map()
    for (const entries = reader.map(); entries.hasMore;) {
      const isText = entries.peek() === 'string' || entries.peek() === 'symbol'
      const [key, value] = [entries.encoded(), entries.encoded()]
      const name = isText && key !== undefined ? new AmqpReader(key).textBytes() : undefined
      if (name !== undefined && SCHEDULE_KEYS.get(Buffer.from(name).toString()) === 'delay') hasDelay = true
      else into.encoded(key).encoded(value)
    }
    into.end()
  }
  return hasDelay ? into.view() : head
}
