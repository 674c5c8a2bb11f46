/** The leader moves a group's retries after a change of its protocol. The watchdog and the accounts judge these cases. */
import { expect, test } from 'vitest'
import { broken } from '../../../src/base/assert.ts'
import { NEVER_ABORTED } from '../../../src/base/signal.ts'
import { ALL_MESSAGES } from '../../../src/broker/filter/tag-filter.ts'
import { RETRY_PREFIX } from '../../../src/broker/machine/catalog/topics.ts'
import { COMMAND_KINDS } from '../../../src/broker/machine/codec/command-encode.ts'
import { encodeCommand } from '../../../src/broker/machine/index.ts'
import { classicMember } from './clients/classic-session.ts'
import { produce } from './conditions/new-messages.ts'
import type { Cluster } from './member/cluster.ts'
import type { Service } from './member/member.ts'
import { simulate } from './simulate.ts'

const TOPIC = 'jobs'
const GROUP = 'workers'
const RETRIES = RETRY_PREFIX + GROUP
const RETENTION_MS = 60_000
/** The watchdog excuses a job that fails soon after an election, and judges a failure just as late. */
const WATCHDOG_MS = 4_000

test('a reset in progress postpones the transfer of retries, and fails no job', () =>
  simulate(
    async (cluster) => {
      const { broker } = leaderOf(cluster)
      await cluster.operator.createTopic(TOPIC)
      await broker.operations.contact(GROUP, [TOPIC], 'client')
      for (let count = 0; count < 4; count++) await produce(cluster, TOPIC)
      expect(await receive(cluster, TOPIC, 12)).toHaveLength(12)
      await cluster.sleep(WATCHDOG_MS)

      const stepsAllowed = Promise.withResolvers<void>()
      const propose = broker.log.propose.bind(broker.log)
      let fencedCount = 0
      broker.log.propose = async (command, ...rest) => {
        const kind = command.chunks[0]?.[0]
        if (kind === COMMAND_KINDS.bulkStep) await stepsAllowed.promise
        const applied = await propose(command, ...rest)
        const { reply } = applied
        if (kind === COMMAND_KINDS.requeue && reply.type === 'refused' && reply.code === 'BUSY') fencedCount++
        return applied
      }
      await setProtocol(cluster, true)
      const target = { group: GROUP, topic: TOPIC, to: 'earliest', value: 0, queueId: undefined } as const
      const reset = broker.offsetReset.reset({ requestKey: cluster.newRequestKey(), ...target })
      await cluster.until('the reset fences a transfer', 5_000, () => fencedCount > 0)
      await cluster.sleep(WATCHDOG_MS)
      stepsAllowed.resolve()
      await reset
    },
    { faults: new Set(['smallSteps']) },
  ))

test('a retry that was moved for another protocol is no longer kept when the group changes back', () =>
  simulate(async (cluster) => {
    const { broker, admin } = leaderOf(cluster)
    const { classic, machine } = broker
    await cluster.operator.createTopic(TOPIC)
    const subscription = { topic: TOPIC, expressionType: 'TAG', expression: '*', version: 1 }
    await classic.register(GROUP, classicMember('client', false), [subscription])
    await produce(cluster, TOPIC)
    const wait = { filter: ALL_MESSAGES, pollUntilMono: 0, signal: NEVER_ABORTED }
    const { messages } = await classic.pull({
      group: GROUP,
      topic: TOPIC,
      queueId: 0,
      offset: 0,
      messagesMax: 3,
      ...wait,
    })
    const delay = { delayLevel: 1, delayLevelsMs: [1], maxReconsumeTimes: undefined }
    for (const { token } of messages)
      await classic.sendBack({ requestKey: cluster.newRequestKey(), group: GROUP, token, ...delay })
    await admin.updateTopic({ name: RETRIES, keepUnconsumed: true, retentionMs: RETENTION_MS })
    await classic.unregister(GROUP, 'client')
    await cluster.sleep(1_000)

    // The group receives the first retry from its own retry topic, and the leader moves all three.
    const receipts = (await receive(cluster, RETRIES, 1)).map(({ receipt }) => receipt)
    await broker.operations.ack({ requestKey: cluster.newRequestKey(), clientId: 'client', receipts })
    const [queue = 0] = machine.topic(RETRIES)?.queues ?? []
    await cluster.until(
      'the moved retries are released',
      RETENTION_MS / 2,
      () => machine.queue(queue)?.keptFrom === 3,
    )
    for (const isClassic of [true, false]) await setProtocol(cluster, isClassic)
    await cluster.until(
      'retention deletes them',
      2 * RETENTION_MS,
      () => machine.queue(queue)?.minOffset === 3,
    )
    expect(cluster.tally.all['accounted: passed by a forgotten offset']).toBe(2)
  }))

function leaderOf({ leaders }: Cluster): Service {
  return leaders[0]?.service ?? broken('the group has a leader')
}

function receive(cluster: Cluster, topic: string, messagesMax: number) {
  const { broker, clock } = leaderOf(cluster)
  return broker.operations.receive({
    requestKey: cluster.newRequestKey(),
    clientId: 'client',
    group: GROUP,
    topic,
    filter: ALL_MESSAGES,
    messagesMax,
    invisibleMs: 600_000,
    autoRenew: false,
    pollUntilMono: clock.mono() + 1_000,
    signal: NEVER_ABORTED,
  })
}

/** Commits the change that the first consumer of the other protocol causes. */
async function setProtocol(cluster: Cluster, isClassic: boolean): Promise<void> {
  const { log, machine } = leaderOf(cluster).broker
  const groupId = machine.group(GROUP)?.id ?? broken('the group exists')
  const { reply } = await log.propose(encodeCommand({ type: 'setProtocol', groupId, isClassic }))
  expect(reply.type).toBe('done')
}
