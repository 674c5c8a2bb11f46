/** Ends one message for a group on an operator's request, on the leader, with the commands that consumers use. */
import { createHash } from 'node:crypto'
import { millis, queueOffset } from '../../../base/brand.ts'
import { BrokerError } from '../../../base/errors.ts'
import type { Broker } from '../../broker.ts'
import { expectReply } from '../../catalog/name-resolver.ts'
import { reconsumeTimesOf, retryMessage } from '../../classic/retry-message.ts'
import type { Command, Reply } from '../../machine/commands.ts'
import { encodeCommand } from '../../machine/index.ts'
import type { ClaimDetail } from '../../machine/view.ts'
import { clientHash } from '../client-liveness.ts'
import { queueBacklog } from '../offsets/group-lags.ts'
import { type MessagePlace, openClaimOf, type ResolvedPlace, resolvePlace } from './named-message.ts'
import { NO_POINTER } from './skip-unreadable.ts'

/** A step fails if a consumer receives or returns the message at the same time. */
const STEPS_MAX = 8
const OPERATOR = 'group skip'
const OPERATOR_HOLD_MS = millis(10_000)

export interface SkipRequest extends MessagePlace {
  readonly deadLetter: boolean
}

interface Skip extends ResolvedPlace {
  readonly deadLetter: boolean
}

/** False if the group has already finished the message. Throws BAD_REQUEST for a message that it has not reached. */
export async function skipMessage(broker: Broker, request: SkipRequest): Promise<boolean> {
  const skip = { ...(await resolvePlace(broker, request)), deadLetter: request.deadLetter }
  return skip.group.isPulled(skip.topic.id) ? skipCommitted(broker, skip) : skipClaimed(broker, skip)
}

async function skipClaimed(broker: Broker, skip: Skip): Promise<boolean> {
  for (let step = 0; step < STEPS_MAX; step++) {
    const claim = openClaimOf(broker.machine, skip)
    if (claim === undefined) return false
    // Only a held message can be ended.
    if (claim.visibleAt <= broker.now()) await hold(broker, skip, claim)
    else if (await end(broker, skip, claim)) return true
  }
  throw new BrokerError(
    'BUSY',
    'consumers are receiving this message or others of its message group; try again',
  )
}

async function hold(broker: Broker, skip: Skip, { laneKey, groupId }: ClaimDetail): Promise<void> {
  const { queue, offset, topic } = skip
  const request = keyOf(skip, 'hold', broker.machine.appliedIndex)
  const terms = {
    request,
    client: clientHash(OPERATOR),
    groupId,
    invisibleMs: OPERATOR_HOLD_MS,
    autoRenew: false,
  }
  const cursor = broker.machine.consumer(groupId, queue)?.cursor ?? offset
  const command: Command =
    laneKey === undefined
      ? {
          ...terms,
          type: 'claim',
          parts: [{ queue, start: cursor, end: cursor, offsets: [], again: [offset] }],
        }
      : {
          ...terms,
          type: 'claimInOrder',
          topicId: topic.id,
          lanes: [{ key: laneKey, messages: [{ queue, offset }] }],
          cursors: [],
          messages: [],
        }
  expectReply(await propose(broker, command), 'claimed')
}

async function end(
  broker: Broker,
  skip: Skip,
  { groupId, queue, offset, attempt }: ClaimDetail,
): Promise<boolean> {
  const receipt = { groupId, queue, offset, attempt, deadline: millis(0) }
  const command: Command = skip.deadLetter
    ? {
        type: 'forwardDead',
        request: keyOf(skip, 'end', broker.machine.appliedIndex),
        receipt,
        pointer: (await broker.reader.readablePointer(queue, offset)) ?? NO_POINTER,
      }
    : { type: 'expire', receipts: [receipt], reason: 'skipped' }
  return expectReply(await propose(broker, command), 'acked').valid[0] === true
}

/** The dead letter is stored before the offset moves, so an interruption loses nothing. */
async function skipCommitted(broker: Broker, skip: Skip): Promise<boolean> {
  const { machine } = broker
  const { group, topic, queue, offset } = skip
  const committed = (): number => queueBacklog(machine, group.id, queue)?.next ?? 0
  if (offset < committed()) return false
  if (offset > committed())
    throw new BrokerError(
      'BAD_REQUEST',
      `a classic group can skip only the message at its committed offset, ${committed()}`,
    )
  if (skip.deadLetter) await copyToDeadLetters(broker, skip)
  if (offset === committed()) {
    const key = keyOf(skip, 'move', machine.appliedIndex)
    await broker.offsetReset.moveClassic(key, group, topic, { queue, offset: queueOffset(offset + 1) })
  }
  return true
}

async function copyToDeadLetters(broker: Broker, skip: Skip): Promise<void> {
  const { group, queue, offset } = skip
  const original = await broker.reader.read(queue, offset)
  if (original === undefined)
    throw new BrokerError('OFFSET_NOT_FOUND', 'the message cannot be read, so it can only be skipped')
  broker.admission.requireCapacity('skip')
  // The key is the same until the offset is stored again, so a repeat after an interruption adds no second copy.
  const request = keyOf(skip, 'copy', broker.machine.pullOffset(group.id, queue)?.storedAt ?? 0)
  const reply = await propose(broker, {
    type: 'requeue',
    groupId: group.id,
    source: { kind: 'request', request },
    target: 'dead',
    topicId: 0,
    dueMs: millis(0),
    stored: retryMessage(original, reconsumeTimesOf(original)),
  })
  expectReply(reply, 'requeued')
}

async function propose({ log }: Broker, command: Command): Promise<Reply> {
  return (await log.propose(encodeCommand(command))).reply
}

function keyOf({ group, queue, offset }: Skip, step: string, version: number): Uint8Array {
  return createHash('sha256')
    .update([OPERATOR, step, group.id, queue, offset, version].join())
    .digest()
    .subarray(0, 16)
}
