/** Ensures, as far as a broker group can, that the readers which a lost history owed a message will get its resent copy. */
import { isJmsGroup } from '../../base/amqp/names.ts'
import { queueOffset } from '../../base/brand.ts'
import { BrokerError } from '../../base/errors.ts'
import type { Broker } from '../broker.ts'
import { expectReply } from '../catalog/name-resolver.ts'
import { decodeCommand } from '../machine/codec/command-decode.ts'
import { COMMAND_HEADER_BYTES, COMMAND_KINDS, encodeCommand } from '../machine/codec/command-encode.ts'
import type { Command } from '../machine/commands.ts'
import type { GroupView } from '../machine/view.ts'
import { readBarrier } from '../replicated-log.ts'
import { isShared } from '../machine/subscription/sharing.ts'

/** As `OwedReader` in storage.proto: a consumer group, or else an MQTT subscription. */
export interface OwedReader {
  readonly group?: string | undefined
  readonly topic?: string | undefined
  readonly settings?: string | undefined
  readonly clientId?: string | undefined
  readonly filter?: string | undefined
  readonly dueMs?: number | undefined
  /** Only in a file: stands for the readers that the broker groups with these cluster ids had stored. */
  readonly otherGroups?: string[] | undefined
}

export interface PreparedReaders {
  readonly isReady: readonly boolean[]
  readonly createdGroups: readonly string[]
}

/** A missing MQTT session is not created: its client would be told that the session is present, and would not subscribe again. */
export async function prepareReaders(
  broker: Broker,
  readers: readonly OwedReader[],
): Promise<PreparedReaders> {
  const { machine, log } = broker
  await readBarrier(log)
  const missing = new Set(readers.flatMap(({ group }) => (group && !machine.group(group) ? group : [])))
  const isReady: boolean[] = []
  try {
    for (const reader of readers)
      isReady.push(
        reader.group
          ? (await prepareGroup(broker, reader)) && startsInTime(broker, reader)
          : isSubscribed(broker, reader),
      )
  } catch (cause) {
    if (!(cause instanceof BrokerError)) throw cause
    // Groups that were created before the failure remain.
    throw new BrokerError(cause.code, cause.message, { outcome: 'unknown', cause })
  }
  return { isReady, createdGroups: [...missing].filter((name) => machine.group(name) !== undefined) }
}

/** The value of `OwedReader.settings`; `undefined` for a group that a client has created. */
export function settingsOfGroup({ policy, start, automatic }: GroupView): string | undefined {
  if (automatic !== undefined) return undefined
  // Upgrades change `lossyFilters` and `unordered`, which does not make the group another one.
  return Buffer.concat(
    encodeCommand({ ...policy, lossyFilters: false, unordered: false, type: 'createGroup', name: '', start })
      .chunks,
  ).toString('base64')
}

/** A subscription skips no message that arrives after its creation, unless it has asked for a later time (`group-start.ts`). */
async function prepareGroup(
  broker: Broker,
  { group: name = '', topic: topicName = '', settings }: OwedReader,
): Promise<boolean> {
  const { machine, log } = broker
  const propose = async (command: Command): Promise<unknown> =>
    expectReply((await log.propose(encodeCommand(command))).reply, 'group')
  const topic = machine.topic(topicName)
  if (topic === undefined && isJmsGroup(name)) return true
  if (machine.group(name) === undefined) await propose(creationOf(name, settings))
  const group = machine.group(name)
  if (group === undefined) return false
  if (topic === undefined || group.topics.includes(topic.id)) return true
  // The subscription of that name now reads another topic.
  if (machine.amqp.byGroup.has(group.id)) return false
  if (isJmsGroup(name)) {
    // A new subscription adopts the positions of its group, and starts at the end without them.
    const timeOffsets = topic.queues.map(() => queueOffset(0))
    await propose({ type: 'contact', group: name, topicId: topic.id, timeOffsets })
    return true
  }
  if (isShared(topic) && !group.subscriptions.byTopicId.has(topic.id))
    await broker.names.declare(name, topic, {})
  const start = group.subscriptions.byTopicId.get(topic.id)?.fields.start ?? group.start
  const startsLater = start.from === 'time' && start.time > broker.storeTime()
  return !startsLater || topic.queues.every((queue) => machine.pullOffset(group.id, queue) !== undefined)
}

/** Whether the group certainly starts before a message that enters its topic at `dueMs`. */
function startsInTime({ machine }: Broker, { group: name = '', topic = '', dueMs = 0 }: OwedReader): boolean {
  const group = machine.group(name)
  if (dueMs === 0 || group === undefined) return true
  const { id, start, createdAt } = group
  if (isJmsGroup(name)) return createdAt < dueMs || !machine.amqp.byGroup.has(id)
  const recorded = machine.subscriptions.find(id, topic)?.fields.start
  if (recorded !== undefined) return recorded.from === 'earliest' || recorded.time < dueMs
  return start.from === 'earliest' || (start.from === 'time' ? start.time : createdAt) < dueMs
}

function creationOf(name: string, settings = ''): Command {
  if (settings === '') return { type: 'contact', group: name, topicId: null, timeOffsets: [] }
  const bytes = Buffer.from(settings, 'base64')
  try {
    const command = decodeCommand(
      COMMAND_KINDS.createGroup,
      bytes[1] ?? 0,
      bytes.subarray(COMMAND_HEADER_BYTES),
    )
    return Object.assign(command, { name })
  } catch (cause) {
    throw new BrokerError('BAD_REQUEST', `the saved settings of consumer group ${name} are malformed`, {
      cause,
    })
  }
}

/** Whether an existing subscription gets the message. It has no creation time, but an offline session has not subscribed since it left. */
function isServedBy(
  {
    qos,
    connected,
    sinceMs,
  }: { readonly qos: number; readonly connected: boolean; readonly sinceMs: number },
  { dueMs = 0 }: OwedReader,
  nowMs: number,
): boolean {
  return (qos > 0 || connected) && (dueMs === 0 || (connected ? nowMs : sinceMs) < dueMs)
}

function isSubscribed({ machine: { mqtt, now } }: Broker, reader: OwedReader): boolean {
  const { clientId = '', filter = '' } = reader
  const sessions = clientId === '' ? mqtt.sessions.values() : [mqtt.byClientId.get(clientId)]
  for (const session of sessions) {
    const qos = session?.subscriptions.get(filter)?.fields.options.qos
    if (qos === undefined || session?.isEnded !== false) continue
    const { connection, changedAt } = session.fields
    if (isServedBy({ qos, connected: connection !== 0, sinceMs: changedAt }, reader, now)) return true
  }
  return false
}
