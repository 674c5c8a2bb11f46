/** The explorer's gRPC and classic client operations, with their weights. */
import { assert } from '../../../../src/base/assert.ts'
import { Aborter } from '../../../../src/base/signal.ts'
import { positionToken } from '../../../../src/broker/classic/message-token.ts'
import type { MessageFilter } from '../../../../src/broker/filter/message-filter.ts'
import {
  isRetryTopic,
  MESSAGE_TYPE_DELAY,
  MESSAGE_TYPE_LITE,
  MESSAGE_TYPE_NORMAL,
  MESSAGE_TYPE_PRIORITY,
  MESSAGE_TYPE_TRANSACTION,
  TOPIC_TYPE_MIXED,
} from '../../../../src/broker/machine/catalog/topics.ts'
import { LITE_ACTIONS } from '../../../../src/broker/machine/lite/lite-commands.ts'
import { parseTransactionId } from '../../../../src/broker/machine/transaction/transaction-id.ts'
import { classicMember } from './classic-session.ts'
import { COLLIDING_TAG, modeledFilter } from '../checks/filter-model.ts'
import type { Service } from '../member/member.ts'
import { fitsClassicBatch, keyOf, type Protocol, sendTo } from './messages.ts'
import type { Operation, Scratch } from '../member/scratch.ts'

const POLL_MS = 50
/** Different messages share these few ids. */
const MESSAGE_IDS = 16
const DELAYS_MS = [0, 500, 3000, 20_000, 70_000]

export const CLIENT_OPERATIONS: Readonly<Record<string, readonly [weight: number, Operation]>> = {
  grpcSend: [12, (service, scratch) => send(service, scratch, 'grpc')],
  classicSend: [8, (service, scratch) => send(service, scratch, 'classic')],
  endTransaction: [1, (service, scratch) => endTransaction(service, scratch, scratch.transactions.pick())],
  recall: [
    1,
    async ({ broker }, scratch) =>
      scratch.prng
        .pick([broker.operations, broker.classic])
        .recall({ requestKey: scratch.key(), ...scratch.timers.pick() }),
  ],

  receive: [12, receive],
  ack: [
    2,
    async ({ broker }, scratch) => {
      const { clientId, receipt } = scratch.deliveries.pick()
      return broker.operations.ack({
        requestKey: scratch.key(),
        clientId,
        receipts: [receipt],
        acceptsLate: scratch.prng.chance(0.5),
      })
    },
  ],
  changeInvisible: [
    2,
    async ({ broker }, scratch) => {
      const change = { invisibleMs: scratch.prng.pick(DELAYS_MS), suspend: scratch.prng.chance(0.3) }
      return broker.operations.changeInvisible({
        requestKey: scratch.key(),
        ...scratch.deliveries.pick(),
        ...change,
        acceptsLate: scratch.prng.chance(0.5),
      })
    },
  ],
  release: [1, async ({ broker }, scratch) => broker.operations.release([scratch.deliveries.pick().receipt])],
  forwardToDeadLetters: [
    2,
    async ({ broker }, scratch) =>
      broker.deadLetters.forward({ requestKey: scratch.key(), ...scratch.deliveries.pick(), messageId: '' }),
  ],
  contact: [
    1,
    ({ broker }, scratch) =>
      broker.operations.contact(scratch.group(), [scratch.topic()], scratch.clientId()),
  ],
  terminate: [
    1,
    ({ broker }, scratch) =>
      broker.operations.terminate(scratch.clientId(), scratch.prng.pick([null, scratch.group()])),
  ],
  syncLite: [
    3,
    ({ broker }, scratch) =>
      broker.lite.sync({
        requestKey: scratch.key(),
        clientId: scratch.clientId(),
        group: scratch.grpcGroup(),
        topic: scratch.topic(),
        action: scratch.prng.pick(['add', ...LITE_ACTIONS] as const),
        names: [scratch.liteTopic()],
        version: scratch.serial(),
        start: scratch.prng.pick([
          null,
          { from: 'min' },
          { from: 'max' },
          { from: 'tail', value: 2 },
        ] as const),
      }),
  ],
  grpcPull: [
    1,
    async (service, scratch) => service.broker.queueReads.pull(await pullRequest(service, scratch)),
  ],
  updateOffset: [
    2,
    async (service, scratch) =>
      service.broker.queueReads.updateOffset({
        requestKey: scratch.key(),
        ...(await drawPosition(service, scratch)),
      }),
  ],

  heartbeat: [
    2,
    ({ broker }, scratch) => {
      const member = {
        ...classicMember(scratch.clientId(), scratch.prng.chance(0.3)),
        language: scratch.text(),
      }
      const subscription = { topic: scratch.topic(), expressionType: 'TAG', expression: scratch.text() }
      return broker.classic.register(scratch.group(), member, [
        { ...subscription, version: scratch.serial() },
      ])
    },
  ],
  unregister: [5, ({ broker }, scratch) => broker.classic.unregister(scratch.group(), scratch.clientId())],
  classicPull: [
    5,
    async (service, scratch) => {
      const request = { ...(await pullRequest(service, scratch)), isDetached: scratch.prng.chance(0.2) }
      for (const { token, stored } of (await service.broker.classic.pull(request)).messages) {
        keyOf(stored)
        scratch.pulled.add({ group: request.group, token, stored })
      }
    },
  ],
  getOffset: [1, ({ broker }, scratch) => broker.classic.getOffset(scratch.group(), scratch.queue())],
  commitOffset: [
    3,
    async (service, scratch) =>
      service.broker.classic.commitOffset({
        requestKey: scratch.key(),
        ...(await drawPosition(service, scratch)),
      }),
  ],
  sendBack: [
    2,
    async ({ broker }, scratch) => {
      const delay = { delayLevel: scratch.prng.below(6) - 1, delayLevelsMs: DELAYS_MS }
      const maxReconsumeTimes = scratch.prng.pick([undefined, 0, 16])
      return broker.classic.sendBack({
        requestKey: scratch.key(),
        ...scratch.pulled.pick(),
        ...delay,
        maxReconsumeTimes,
      })
    },
  ],
  sendRetry: [
    1,
    async ({ broker }, scratch) => {
      const retry = {
        reconsumeTimes: scratch.prng.below(3),
        maxReconsumeTimes: 1,
        delayMs: scratch.prng.pick(DELAYS_MS),
      }
      return broker.classic.sendRetry({ requestKey: scratch.key(), ...scratch.pulled.pick(), ...retry })
    },
  ],
  lock: [
    1,
    ({ broker }, scratch) =>
      broker.classic.lock({
        group: scratch.group(),
        clientId: scratch.clientId(),
        queues: [scratch.queue()],
      }),
  ],
  unlock: [
    1,
    ({ broker }, scratch) =>
      broker.classic.unlock({
        group: scratch.group(),
        clientId: scratch.clientId(),
        queues: [scratch.queue()],
      }),
  ],
}

/** Commits or rolls back, through either protocol. */
export async function endTransaction(
  { broker }: Service,
  { prng }: Scratch,
  { topic, id: text }: { readonly topic: string; readonly id: string },
): Promise<void> {
  const id = parseTransactionId(text)
  assert(id !== undefined, 'a transaction id can be parsed', { text })
  const resolution = prng.chance(0.8) ? 'commit' : 'rollback'
  if (prng.chance(0.5)) await broker.operations.endTransaction({ topic, id, resolution })
  else await broker.classic.endTransaction(positionToken(id.transaction), resolution)
}

/** A gRPC producer usually sends the topic's message type; a classic producer does not know that type. */
async function send({ broker }: Service, scratch: Scratch, protocol: Protocol): Promise<void> {
  const { prng } = scratch
  const { topic, queueId } = scratch.queue()
  // The Remoting front end turns such a send into `sendRetry`.
  if (protocol === 'classic' && isRetryTopic(topic)) return
  const { id: topicId = 0, messageType: topicType = TOPIC_TYPE_MIXED } = broker.machine.topic(topic) ?? {}
  const isOfTopic = protocol === 'grpc' && topicType !== TOPIC_TYPE_MIXED && prng.chance(0.9)
  const messageType = isOfTopic ? topicType : prng.below(MESSAGE_TYPE_PRIORITY + 1, MESSAGE_TYPE_NORMAL)
  const isSingle =
    protocol === 'grpc' ? messageType === MESSAGE_TYPE_TRANSACTION : !fitsClassicBatch(messageType)
  const messages = Array.from({ length: isSingle ? 1 : prng.below(4, 1) }, () => ({
    key: scratch.cluster.accounts.newKey(),
    id: `scratch${scratch.serial() % MESSAGE_IDS}`,
    messageType,
    bodyBytes: 10,
    value: messageType === MESSAGE_TYPE_DELAY ? broker.storeTime() + prng.pick(DELAYS_MS) : prng.below(3),
    lane: messageType === MESSAGE_TYPE_LITE ? scratch.liteTopic() : scratch.text(),
    text: scratch.text(),
    timeToLiveMs: prng.chance(0.2) ? prng.pick([1, 2000, 20_000]) : undefined,
    ...(!fitsClassicBatch(messageType) && queueId % 2 === 0 && { mqttName: `${topic}/a` }),
  }))
  const checks = messages.map(({ key }) => scratch.cluster.accounts.sending(key, 'the explorer'))
  const results = await sendTo(broker, { protocol, topic, queueId, requestKey: scratch.key(), messages })
  for (const acknowledged of checks) acknowledged()
  for (const { timer, transactionId } of results) {
    if (timer !== undefined) scratch.timers.add({ topic, topicId, timer })
    if (transactionId !== undefined) scratch.transactions.add({ topic, id: transactionId })
  }
}

/** Sometimes repeats the request, as after a lost reply. */
async function receive({ broker, clock }: Service, scratch: Scratch): Promise<void> {
  const { prng } = scratch
  const names = { group: scratch.grpcGroup(), topic: scratch.topic(), clientId: scratch.clientId() }
  const request = {
    ...names,
    requestKey: scratch.key(),
    filter: filterOf(scratch),
    messagesMax: prng.pick([1, 4, 32]),
    invisibleMs: prng.pick([1000, 1000, 10_000, 60_000]),
    autoRenew: prng.chance(0.2),
    pollUntilMono: clock.mono() + POLL_MS,
    signal: new Aborter(),
  }
  const messages = await broker.operations.receive(request)
  for (const { stored, receipt } of messages) {
    keyOf(stored)
    scratch.deliveries.add({ ...names, receipt })
  }
  if (request.autoRenew) await broker.operations.handedOver(messages.map(({ receipt }) => receipt))
  if (prng.chance(0.2)) await broker.operations.receive(request)
}

function filterOf(scratch: Scratch): MessageFilter {
  const { prng } = scratch
  if (prng.chance(0.6))
    return modeledFilter('tag', prng.pick(['*', '*', 'even', `${scratch.text()} || ${COLLIDING_TAG}`]))
  return modeledFilter('sql', `text ${prng.pick(['=', '<>'])} '${scratch.text()}'`)
}

/** Draws a group, a queue, and an offset in or just outside that queue. */
async function drawPosition({ broker }: Service, scratch: Scratch) {
  const queue = scratch.queue()
  const start = await broker.queueReads.queryOffset(queue, 'beginning')
  const end = await broker.queueReads.queryOffset(queue, 'end')
  const offset = Math.max(0, start - 1 + scratch.prng.below(Math.max(0, end - start) + 3))
  return { ...queue, group: scratch.group(), offset }
}

async function pullRequest(service: Service, scratch: Scratch) {
  const at = await drawPosition(service, scratch)
  const wait = { pollUntilMono: service.clock.mono() + POLL_MS, signal: new Aborter() }
  return { ...at, ...wait, filter: filterOf(scratch), messagesMax: 4 }
}
