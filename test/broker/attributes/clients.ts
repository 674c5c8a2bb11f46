/** One client of the topic `orders` for each protocol. MQTT speaks packets; the others make the calls of their front end. */
import { queueGroupName, subscriptionGroupName } from '../../../src/base/amqp/names.ts'
import { queueCountsOf, TOPIC_TYPES } from '../../../src/base/attributes/topic.ts'
import { THROTTLED } from '../../../src/broker/amqp/grant-planner.ts'
import type { PullRequest } from '../../../src/broker/consume/offsets/offset-operations.ts'
import { ALL_MESSAGES } from '../../../src/broker/filter/tag-filter.ts'
import type { ReceivedMessage, SendRequest } from '../../../src/broker/leader-port.ts'
import type { Request, Result, Source } from '../../../src/broker/machine/amqp/operations.ts'
import { cutSendRequest } from '../../../src/messaging/send/cut-message.ts'
import { mergeSettings } from '../../../src/frontends/grpc/session/settings.ts'
import { durationMs } from '../../../src/rpc/durations.ts'
import { draftMessage, sendBytes, systemOf } from '../../frontends/grpc/support/facade-world.ts'
import type { MqttClient } from '../../support/clients/mqtt-client.ts'
import { requestKey, type SimBroker } from '../../support/simulated/sim-broker.ts'
import { persistent, SimMqtt } from '../../support/simulated/sim-mqtt.ts'
import {
  type AmqpWorld,
  attachOf,
  type Consumer,
  sendOf,
  settleOf,
  SIGNAL,
  type Taken,
  takeOf,
} from '../support/amqp-world.ts'
import type { PROTOCOLS } from './reference.ts'

export const TOPIC = 'orders'
const GROUP = 'g'
const DURABLE = { name: 's', isGlobal: true, isDurable: true }

/** A refusal that a protocol reports as a result. */
export class Refusal extends Error {}

export interface Delivery {
  readonly number: number
  /** Reports that the handler has failed. Absent if the protocol has no such call. */
  readonly fail?: () => Promise<unknown>
}

export interface Client {
  readonly group: string
  /** The number is also the priority. All messages have one message group, or one lite topic. */
  send(number: number): Promise<unknown>
  subscribe(options?: { readonly isBroadcasting?: boolean; readonly liteTopics?: string[] }): Promise<unknown>
  /** Absent if the protocol has no lite subscriptions. */
  unsubscribeLite?(): Promise<unknown>
  /** The next message, while the earlier ones stay unacknowledged. */
  next(): Promise<Delivery | undefined>
}

export const CLIENTS: Record<(typeof PROTOCOLS)[number], (world: AmqpWorld, id: string) => Client> = {
  'gRPC receive': ({ sim }, id) => grpcReceiver(sim, id),
  'gRPC pull': ({ sim }) => grpcPuller(sim),
  'Classic pull': ({ sim }) => classicPuller(sim),
  'Classic pop': ({ sim }) => classicPopper(sim),
  MQTT: ({ sim }, id) => device(new SimMqtt(sim), id),
  'JMS queue': (world) => jms(world, queueGroupName(TOPIC), { mode: 'queue' }),
  'JMS subscription': (world) =>
    jms(world, subscriptionGroupName(DURABLE, ''), { mode: 'subscription', subscription: DURABLE }),
  'JMS topic': (world) => jms(world, queueGroupName(TOPIC), { mode: 'topic' }),
}

function grpcReceiver(sim: SimBroker, clientId: string): Client {
  const { machine, operations, lite } = sim.broker
  const retryDelayMs = (): number =>
    durationMs(
      mergeSettings({ subscription: {} }, machine.group(GROUP).policy).backoffPolicy.customizedBackoff
        .next[0],
    )
  return {
    group: GROUP,
    send: (number) => sim.finish(operations.send(messageOf(sim, number))),
    subscribe: async ({ liteTopics = ['lite'] } = {}) => {
      if (machine.topic(TOPIC).messageType !== TOPIC_TYPES.LITE) return
      const sync = { clientId, action: 'add', names: liteTopics, version: 0, start: null } as const
      await sim.finish(lite.sync({ ...readOf(sim), ...sync }))
    },
    unsubscribeLite: () =>
      sim.finish(
        lite.sync({ ...readOf(sim), clientId, action: 'remove', names: ['lite'], version: 0, start: null }),
      ),
    next: async () =>
      claimed(sim, await sim.finish(sim.receive({ ...readOf(sim), clientId })), retryDelayMs()),
  }
}

function grpcPuller(sim: SimBroker): Client {
  const offsets: number[] = []
  return {
    ...grpcReceiver(sim, 'puller'),
    subscribe: async () => undefined,
    next: async () => {
      for (const queueId of sim.broker.machine.topic(TOPIC).queues.keys()) {
        const pull = { ...readOf(sim), queueId, offset: offsets[queueId] ?? 0 }
        const { messages, nextOffset } = await sim.finish(sim.broker.queueReads.pull(pull))
        offsets[queueId] = nextOffset
        if (messages.length > 0) return { number: numberIn(messages[0].stored) }
      }
      return undefined
    },
  }
}

function classicPuller(sim: SimBroker): Client {
  const { machine, classic } = sim.broker
  const offsets = new Map<string, number>()
  let isDetached = false
  const pull = async (queue: { topic: string; queueId: number }): Promise<Delivery | undefined> => {
    const key = JSON.stringify(queue)
    const offset = offsets.get(key) ?? (await sim.finish(classic.startOffset(GROUP, queue))) ?? 0
    const request = { ...readOf(sim), ...queue, offset, isDetached, connection: 'c' }
    const {
      messages: [one],
      nextOffset,
    } = await sim.finish(classic.pull(request))
    offsets.set(key, nextOffset)
    const back = { ...readOf(sim), token: one?.token, delayLevel: 0, delayLevelsMs: [100] }
    return one && { number: numberIn(one.stored), fail: () => sim.finish(classic.sendBack(back)) }
  }
  return {
    ...classicPopper(sim),
    subscribe: async ({ isBroadcasting = false } = {}) => (isDetached = isBroadcasting),
    next: async () => {
      for (const topic of [TOPIC, `%RETRY%${GROUP}`].flatMap((name) => machine.topic(name) ?? [])) {
        for (let queueId = 0; queueId < queueCountsOf(topic).readQueueNums; queueId++) {
          const delivery = await pull({ topic: topic.name, queueId })
          if (delivery !== undefined) return delivery
        }
      }
      return undefined
    },
  }
}

function classicPopper(sim: SimBroker): Client {
  const { machine, classic } = sim.broker
  const pop = { invisibleMs: 60_000, startsAtOldest: false, needsOrder: false }
  return {
    group: GROUP,
    send: (number) =>
      sim.finish(
        classic.send({ ...messageOf(sim, number), queueId: number % machine.topic(TOPIC).queueCount }),
      ),
    subscribe: async () => undefined,
    next: async () => {
      await sim.finish(classic.setMode({ group: GROUP, topic: TOPIC, mode: 'POP', shareCount: 0 }))
      return claimed(sim, await sim.finish(classic.pop({ ...readOf(sim), ...pop })), 100)
    },
  }
}

/** The device is offline from its subscription until its first `next`. */
function device(mqtt: SimMqtt, id: string): Client {
  mqtt.addHolder({ member: id })
  let publisher: MqttClient | undefined
  let subscriber: MqttClient | undefined
  const check = (reasonCode: number): void => {
    if (reasonCode >= 0x80) throw new Refusal(`reason code ${reasonCode}`)
  }
  return {
    group: GROUP,
    send: async (number) => {
      publisher ??= await mqtt.connect()
      check(await publisher.publish(`${TOPIC}/${number}`, bodyOf(number)))
    },
    subscribe: async () => {
      const client = await mqtt.connect(persistent(id))
      check(await client.subscribe(`${TOPIC}/#`))
      await client.disconnect()
    },
    next: async () => {
      subscriber ??= await mqtt.connect(persistent(id))
      await mqtt.run(100)
      const message = subscriber.messages.shift()
      return message && { number: numberIn(message.payload) }
    },
  }
}

function jms(world: AmqpWorld, group: string, source: Partial<Source>): Client {
  let consumer: Consumer
  const submit = async (request: Request): Promise<Result> => {
    const [result] = await world.submit(request)
    if (result.type === 'refused') throw new Refusal(result.text)
    return result
  }
  // The front end repeats a take that a delivery limit has refused, and reports nothing to the client.
  const take = async (): Promise<Pick<Taken, 'bodies' | 'receipts'>> => {
    const [result] = await world.submit(takeOf(consumer, 1))
    const isThrottled = result.type === 'refused' && result.text === THROTTLED.text
    return isThrottled ? { bodies: [], receipts: [] } : world.taken(result)
  }
  return {
    group,
    // The messages of one connection go to one queue.
    send: async (number) =>
      submit(sendOf(await world.open(), { body: bodyOf(number), priority: number }, TOPIC)),
    subscribe: async () => {
      const connection = await world.open()
      consumer = { ...(await submit(attachOf(connection, { ...source, address: TOPIC }))), connection }
    },
    next: async () => {
      const { bodies, receipts } = await (source.mode === 'topic' ? world.scan(consumer, 1) : take())
      const fail = receipts && (() => world.submit(settleOf(consumer, receipts, 'fail')))
      return bodies.length === 0 ? undefined : { number: numberIn(bodies[0]), fail }
    },
  }
}

function claimed(
  sim: SimBroker,
  [one]: readonly ReceivedMessage[],
  invisibleMs: number,
): Delivery | undefined {
  const change = { requestKey: requestKey(), clientId: '', receipt: one?.receipt, invisibleMs }
  return (
    one && {
      number: numberIn(one.stored),
      fail: () => sim.finish(sim.broker.operations.changeInvisible(change)),
    }
  )
}

function readOf({ clock }: SimBroker): Omit<PullRequest, 'queueId' | 'offset'> & { requestKey: Uint8Array } {
  const poll = { filter: ALL_MESSAGES, messagesMax: 1, pollUntilMono: clock.mono() + 30, signal: SIGNAL }
  return { requestKey: requestKey(), group: GROUP, topic: TOPIC, ...poll }
}

function messageOf({ broker }: SimBroker, number: number): SendRequest {
  const { messageType } = broker.machine.topic(TOPIC)
  const ofType = {
    [TOPIC_TYPES.FIFO]: { messageGroup: 'one' },
    [TOPIC_TYPES.PRIORITY]: { priority: number },
    [TOPIC_TYPES.LITE]: { liteTopic: 'lite' },
  }[messageType]
  const systemProperties = systemOf({ messageId: `m${number}`, messageType, ...ofType })
  const bytes = sendBytes(draftMessage({ systemProperties, body: Buffer.from(bodyOf(number)) }))
  return cutSendRequest(bytes, 'client', broker.storeTime())
}

function bodyOf(number: number): string {
  return `<number ${number}>`
}

function numberIn(bytes: Uint8Array | string): number {
  return Number(/<number (\d+)>/.exec(Buffer.from(bytes).toString('latin1'))?.[1])
}
