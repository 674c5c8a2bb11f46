/** For each source, its real caller on a simulated broker. */
import { vi } from 'vitest'
import { utf8 } from '../../../src/base/bytes.ts'
import { skipMessage } from '../../../src/broker/consume/settle/skip-message.ts'
import { ForwardAdmin } from '../../../src/broker/forward/forward-admin.ts'
import type { SendRequest } from '../../../src/broker/leader-port.ts'
import { encodeCommand, MESSAGE_TYPE_DELAY, MESSAGE_TYPE_NORMAL } from '../../../src/broker/machine/index.ts'
import { encodeAppendBody } from '../../../src/broker/machine/ledger/index.ts'
import { ResendLeader } from '../../../src/broker/restore/resend-leader.ts'
import { TopicRestore } from '../../../src/broker/restore/topic-restore.ts'
import type { WriteSource } from '../../../src/broker/write/write-checks.ts'
import { LedgerLeader } from '../../../src/frontends/ledger/ledger-leader.ts'
import { RELAY, serveRelay } from '../../../src/frontends/mqtt/groups/relay-call.ts'
import { storedOne } from '../../frontends/classic/message/classic-messages.ts'
import {
  delayed,
  groupRequest,
  message,
  requestKey,
  type SimBroker,
} from '../../support/simulated/sim-broker.ts'
import { testCalls } from '../../support/simulated/test-calls.ts'
import { connectOf, found } from '../machine/support/mqtt-scene.ts'
import { AmqpWorld, sendOf } from '../support/amqp-world.ts'
import { MqttWorld, publicationOf, publishOf } from '../support/mqtt-world.ts'

/** The topic that every writer with a topic writes to. */
export const TOPIC = 't'
const DELAY_MS = 30_000

/**
 * Writes once, and rejects with the text of a refusal. `isPending` asks for a delayed or retained message, if the source has
 * one.
 */
export type Write = (isPending: boolean) => Promise<unknown>

/** Each prepares the broker, and returns the write. */
export const WRITERS: Readonly<Record<WriteSource, (sim: SimBroker) => Write | Promise<Write>>> = {
  send: (sim) => (isPending) => sim.broker.operations.send(requestOf(sim, isPending)),
  classicSend: (sim) => (isPending) => sim.broker.classic.send({ ...requestOf(sim, isPending), queueId: 0 }),
  stagedSend: (sim) => () =>
    sim.broker.classic.sendStaged({ topic: TOPIC, queueId: 0, parts: [requestOf(sim, false)] }),
  async sendBack(sim) {
    await createGroup(sim)
    const retry = { group: 'g', reconsumeTimes: 1, maxReconsumeTimes: 2, requestKey: requestKey() }
    return (isPending) =>
      sim.broker.classic.sendRetry({
        ...retry,
        stored: storedOf(sim, false),
        delayMs: isPending ? DELAY_MS : 0,
      })
  },
  async amqpSend(sim) {
    const world = AmqpWorld.on(sim)
    const connection = await world.open()
    return async (isPending) => {
      const message_annotations = isPending ? { 'x-opt-delivery-delay': DELAY_MS } : {}
      const [result] = await world.propose([sendOf(connection, { body: 'm', message_annotations }, TOPIC)])
      if (result?.type === 'refused') throw new Error(result.text)
    }
  },
  async mqttPublish(sim) {
    const submit = await mqttSubmitter(sim)
    await sim.finish(submit(connectOf('publisher')))
    const connection = sim.broker.machine.mqtt.byClientId.get('publisher')?.fields.connection ?? 0
    return (isRetained) => submit(publishOf(connection, `${TOPIC}/a`, 'm', { isRetained }))
  },
  async mqttWill(sim) {
    const submit = await mqttSubmitter(sim)
    return () => submit(connectOf('device', { will: publicationOf(`${TOPIC}/a`, 'gone') }))
  },
  async mqttRelay(sim) {
    const world = MqttWorld.on(sim, 0)
    await world.subscribe(await world.connect('device'), '#')
    const source = { name: 'b', clusterId: 'b' }
    const group = { ...source, state: 'active', members: [{ id: 1, peer: 'h:1', client: 'h:2' }] } as const
    await sim.finish(sim.broker.log.propose(encodeCommand({ type: 'setBrokerGroup', group, isOwn: false })))
    const calls = testCalls({ clock: sim.clock })
    serveRelay(calls, sim.broker)
    const stored = storedOne({ originMqttTopic: 'orders/1' })
    const batch = { start: 0, end: 1, messages: [{ offset: 0, stored }] }
    return () => calls.toLeader(RELAY, { ...batch, source })
  },
  async ledgerAppend(sim) {
    const { admission, log, repeats } = sim.broker
    const term = (): number => log.role.term
    const leader = new LedgerLeader({
      view: sim.ledgers,
      log,
      admission,
      repeats,
      term,
      requireCurrentWriters() {},
    })
    const command = {
      type: 'createLedger',
      name: 'l',
      retention: { entriesMax: 100, bytesMax: 1 << 18, ageMsMax: 0, dropOldest: false },
    } as const
    await sim.finish(leader.run({ type: 'command', command }, 0))
    const body = encodeAppendBody({ expectedLast: null, key: null }, [0, 1], [utf8('e')], 1)
    return () => leader.run({ type: 'append', ledger: 'l', body, byteLength: body.size }, 0)
  },
  async forward(sim) {
    const { machine, log, jobs } = sim.broker
    await sim.finish(sim.admin.createTopic('from', MESSAGE_TYPE_NORMAL, 1))
    await sim.send('from', ['m'])
    const failed = vi.spyOn(found(jobs.find(({ name }) => name === 'forwards')), 'failed')
    return async () => {
      await new ForwardAdmin(machine, log).start({ from: 'from', to: TOPIC, start: 'earliest' })
      await sim.clock.sleep(200, new AbortController().signal)
      if (machine.queue(machine.topic(TOPIC)?.queues[0] ?? 0)?.nextOffset === 1) return
      throw found(failed.mock.lastCall)[0]
    }
  },
  migration: (sim) => migrator(sim, TOPIC),
  async migratedRetry(sim) {
    await createGroup(sim)
    return migrator(sim, '%RETRY%g')
  },
  async restore(sim) {
    const restore = new TopicRestore(sim.broker)
    const session = { name: TOPIC, session: 's' }
    await sim.finish(restore.scan(session))
    const batch = { ...session, sequence: 1, queueId: 0, liteTopic: '' }
    return (isPending) => restore.append({ ...batch, isPending, messages: [storedOf(sim, isPending)] })
  },
  resend: (sim) => (isPending) => {
    const item = { position: 1, check: 1, queueId: 0, transaction: 0, bytes: storedOf(sim, isPending) }
    return new ResendLeader(sim.broker).resend({ name: TOPIC, isLedger: false, items: [item] })
  },
  async skip(sim) {
    await createGroup(sim)
    await sim.finish(sim.broker.operations.send(requestOf(sim, false)))
    const place = { group: 'g', topic: TOPIC, queueId: 0, offset: 0 }
    await sim.finish(sim.broker.classic.commitOffset({ ...place, requestKey: requestKey() }))
    return () => skipMessage(sim.broker, { ...place, deadLetter: true })
  },
}

function requestOf({ broker }: SimBroker, isDelayed: boolean): SendRequest {
  return isDelayed
    ? delayed(TOPIC, 'm', broker.now() + DELAY_MS)
    : message(TOPIC, 'm', '', broker.storeTime())
}

function storedOf(sim: SimBroker, isDelayed: boolean): Uint8Array {
  return Buffer.concat(requestOf(sim, isDelayed).messages)
}

function createGroup(sim: SimBroker): Promise<unknown> {
  return sim.finish(sim.admin.createGroup(groupRequest('g', 'earliest', 0, 16)))
}

async function migrator(sim: SimBroker, topic: string): Promise<Write> {
  const { classic } = sim.broker
  await sim.finish(classic.openCopy(topic, 's'))
  return (isPending) => {
    const copy = {
      requestKey: requestKey(),
      stored: storedOf(sim, isPending),
      messageType: isPending ? MESSAGE_TYPE_DELAY : MESSAGE_TYPE_NORMAL,
      reconsumeTimes: 0,
      dueMs: isPending ? sim.broker.now() + DELAY_MS : 0,
    }
    return classic.copy({ topic, queueId: 0, session: 's', messages: [copy] })
  }
}

type MqttOperation = ReturnType<typeof publishOf>

/** Unlike `MqttWorld.submit`, the returned function does not move the clock. */
async function mqttSubmitter(sim: SimBroker): Promise<(operation: MqttOperation) => Promise<void>> {
  let sequence = 0
  const submit = async (...operations: MqttOperation[]): Promise<void> => {
    const batch = { member: 'g/1', incarnation: 1, sequence: sequence++, operations }
    const { results } = await sim.broker.mqtt.submit(batch, new AbortController().signal)
    if (results === undefined) throw new Error('the lease has ended')
    if (results[0]?.type === 'refused') throw new Error(results[0].refusal)
  }
  await sim.finish(submit())
  return submit
}
