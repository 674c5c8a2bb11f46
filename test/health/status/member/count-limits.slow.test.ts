import { expect, test } from 'vitest'
import { CountLimits } from '../../../../src/health/status/member/count-limits.ts'
import { LIMIT_WARNING_SHARE, TOPICS_MAX } from '../../../../src/base/limits.ts'
import { BrokerMachine } from '../../../../src/broker/machine/machine.ts'
import { MachineState } from '../../../../src/broker/machine/state.ts'
import { Harness } from '../../../broker/machine/support/harness.ts'
import { MqttScene } from '../../../broker/machine/support/mqtt-scene.ts'
import { ManualClock, QuietLogger } from '../../../support/simulated/manual-clock.ts'
import { textOf } from '../../../support/tree.ts'

const ledgers = { counts: { ledgers: 0, ledgerPages: 0, ledgerIds: 0 } }
const memory = { homeStateBytesMax: 100_000 }

function createTopics(harness: Harness, start: number, end: number): void {
  harness.apply(
    Array.from({ length: end - start }, (_, n) => ({
      type: 'createTopic',
      name: `t${start + n}`,
      messageType: 1,
      queueCount: 1,
    })),
  )
}

test('a limit that is near reaches status and the metrics, and the log once', () => {
  const [harness, clock, logger] = [new Harness(), new ManualClock(), new QuietLogger()]
  const limits = new CountLimits({ view: harness.machine, ledgers, memory, clock, logger })
  limits.start()
  createTopics(harness, 1, 8_000)
  clock.advance(10_000)
  expect([limits.warnings(), logger.phrases]).toEqual([[], []])
  createTopics(harness, 0, 1)
  for (let check = 0; check < 3; check++) clock.advance(10_000)
  expect(limits.warnings()).toEqual([expect.stringContaining('8000 of at most 10000 topics')])
  expect(logger.phrases).toEqual(['a limit is nearly reached'])
  const [used, max] = limits.metrics()
  expect(used).toMatchObject({
    samples: expect.arrayContaining([{ labels: { resource: 'topics' }, value: 8_000 }]),
  })
  expect(max).toMatchObject({
    samples: expect.arrayContaining([{ labels: { resource: 'topics' }, value: TOPICS_MAX }]),
  })
})

test('an old broker group is warned of the end of its queue numbers and of the classic ids of a queue', () => {
  const [harness, state] = [new Harness(), new MachineState()]
  state.nextQueue = 4e9
  harness.machine = new BrokerMachine(state)
  createTopics(harness, 0, 1)
  Object.assign(state.topics.queues.get(4e9) ?? {}, { nextOffset: 0.875 * 2 ** 28 })
  const limits = new CountLimits({
    view: harness.machine,
    ledgers,
    memory,
    clock: new ManualClock(),
    logger: new QuietLogger(),
  })
  expect(limits.warnings()).toEqual([
    expect.stringContaining('queue numbers'),
    expect.stringContaining('87 of at most 100'),
  ])
})

test('MQTT sessions are counted, and their share of the memory is warned of', () => {
  const scene = new MqttScene()
  const limits = new CountLimits({
    view: scene.machine,
    ledgers,
    memory,
    clock: new ManualClock(),
    logger: new QuietLogger(),
  })
  for (let count = 0; count < 10; count++) scene.connect(`c${count}`)
  expect(limits.metrics()[0]).toMatchObject({
    samples: expect.arrayContaining([{ labels: { resource: 'mqtt_sessions' }, value: 10 }]),
  })
  expect(limits.warnings()).toEqual([])
  for (let count = 10; count < 200; count++) scene.connect(`c${count}`)
  expect(limits.warnings()).toEqual([expect.stringContaining('percent of the memory for MQTT')])
})

test('the alert rule and the manual agree with the table', () => {
  const limits = new CountLimits({
    view: new BrokerMachine(),
    ledgers,
    memory,
    clock: new ManualClock(),
    logger: new QuietLogger(),
  })
  expect(textOf('deploy/monitoring/alerts.yaml')).toContain(
    `rocketmq_dledger_resource_max) >= ${LIMIT_WARNING_SHARE}`,
  )
  const resources = JSON.stringify(limits.metrics()).matchAll(/"resource":"(\w+)"/g)
  for (const [, resource] of resources)
    expect(textOf('docs/reference/metrics.md')).toContain(`\`${resource}\``)
})

test('a warning names the largest holder', () => {
  const scene = new MqttScene()
  const limits = new CountLimits({
    view: scene.machine,
    ledgers,
    memory,
    clock: new ManualClock(),
    logger: new QuietLogger(),
  })
  scene.connect('service', { user: 'backend' })
  const greedy = scene.connect('17', { user: 'fleet' })
  for (let count = 0; count < 16; count++) scene.subscribe(greedy, `a/${count}`)
  expect(limits.warnings()).toEqual([
    expect.stringMatching(/memory for MQTT.*the largest holder is client "17" of user "fleet"$/),
  ])
})
