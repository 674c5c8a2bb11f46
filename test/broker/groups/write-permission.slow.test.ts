import { randomBytes } from 'node:crypto'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { BrokerAdmin, type BrokerAdminOptions } from '../../../src/admin/broker-admin.ts'
import { backlogOf, backlogPhrases } from '../../../src/cluster/growth/backlog.ts'
import type { BrokerError } from '../../../src/base/errors.ts'
import { writePermissionWarnings } from '../../../src/broker/groups/write-permission.ts'
import { PERMISSION_READ, TOPIC_TYPE_MIXED } from '../../../src/broker/machine/index.ts'
import { SettingsOperations } from '../../../src/broker/settings/settings-operations.ts'
import { storeMessages } from '../../../src/messaging/classic/message/store-message.ts'
import { classicSend } from '../../frontends/classic/message/classic-messages.ts'
import { SimBroker } from '../../support/simulated/sim-broker.ts'
import { testCalls } from '../../support/simulated/test-calls.ts'
import { knownGroup } from '../machine/support/cluster.ts'

const GRACE_MS = 35_000
const STEP_MS = 100

let sim: SimBroker

beforeEach(async () => {
  sim = await SimBroker.start({ tickMs: STEP_MS })
  await sim.run(3_000, STEP_MS)
  await sim.finish(sim.admin.createTopic('orders', TOPIC_TYPE_MIXED, 4))
  await sim.finish(sim.broker.clusterChanges.setGroup(knownGroup('a'), 'a'))
  await setGrace(GRACE_MS)
})

afterEach(() => sim.finish(sim.broker.close()))

async function setGrace(value: number): Promise<void> {
  const change = { scope: 'group', name: '', key: 'remoting.routeGraceMs', value } as const
  await sim.finish(new SettingsOperations(sim.broker).change(randomBytes(16), [change], true))
}

function outcomeOf(sending: Promise<unknown>): Promise<string> {
  return sending.then(
    () => 'stored',
    (error: BrokerError) => error.code,
  )
}

function sendClassic(): Promise<string> {
  const stored = storeMessages(classicSend({}, { requestKey: randomBytes(16) }))
  return sim.finish(outcomeOf(sim.broker.classic.send({ ...stored, queueId: 3 })))
}

async function drain(): Promise<void> {
  await sim.broker.writePermission.beforeClosingGroup()
  await sim.broker.clusterChanges.updateGroup(knownGroup('a'), { state: 'draining' })
}

function setWritable(writable: boolean): Promise<unknown> {
  return sim.broker.writePermission.setGroupWritable(randomBytes(16), writable)
}

function closeTopic(): Promise<unknown> {
  const admin = new BrokerAdmin({
    members: () => [1],
    broker: sim.broker,
    catalog: sim.admin,
    calls: testCalls({ clock: sim.clock }),
    routesPublished: async () => undefined,
  } as unknown as BrokerAdminOptions)
  return admin.updateTopic({ name: 'orders', queueCount: 0, permission: PERMISSION_READ, brokerGroups: [] })
}

const CHANGES: [string, () => Promise<unknown>, string][] = [
  ['a drain', drain, 'WRONG_BROKER_GROUP'],
  ['a wiped write permission', () => setWritable(false), 'WRONG_BROKER_GROUP'],
  ['a read-only topic', closeTopic, 'FORBIDDEN'],
]

test.each(CHANGES)(
  '%s refuses gRPC at once, and classic sends after the grace period',
  async (_, close, code) => {
    await sim.finish(close())
    expect(await outcomeOf(sim.send('orders', ['grpc']))).toBe(code)
    await sim.run(GRACE_MS - 4_000, STEP_MS)
    expect(await sendClassic()).toBe('stored')
    await sim.run(4_000, STEP_MS)
    expect(await sendClassic()).toBe(code)
    await sim.finish(close())
    expect(await sendClassic(), 'a repeat grants no second period').toBe(code)
  },
)

test.each(CHANGES)('a grace period of 0 ends that of %s for good', async (_, close, code) => {
  await sim.finish(close())
  await setGrace(0)
  expect(await sendClassic()).toBe(code)
  await setGrace(GRACE_MS)
  expect(await sendClassic()).toBe(code)
})

test.each(CHANGES)(
  'the grace period of %s outlasts a leader, and neither restarts nor runs without one',
  async (_, close, code) => {
    await sim.finish(close())
    await sim.run(20_000, STEP_MS)
    await sim.finish(sim.broker.close())
    await sim.run(60_000, 1_000)
    sim = await SimBroker.start({ after: sim, tickMs: STEP_MS })
    await sim.run(3_000, STEP_MS)
    expect(await sendClassic()).toBe('stored')
    await sim.run(20_000, STEP_MS)
    expect(await sendClassic()).toBe(code)
  },
)

test('an empty group is not drained before its grace period has passed', async () => {
  const left = (): string[] => backlogPhrases(backlogOf(sim.broker.machine, []))
  await sim.finish(drain())
  expect(left()).toEqual(['its queues open to classic producers for another 35 s'])
  await sim.run(GRACE_MS + 6_000, STEP_MS)
  expect(left()).toEqual([])
})

test('a wiped write permission is reported, is not listed as a setting, and can be restored', async () => {
  const { machine } = sim.broker
  await setGrace(0)
  await sim.finish(setWritable(false))
  expect(writePermissionWarnings(machine)).toHaveLength(1)
  expect(machine.settings().map(({ key }) => key)).toEqual(['remoting.routeGraceMs'])
  await sim.finish(setWritable(true))
  expect([await sendClassic(), writePermissionWarnings(machine)]).toEqual(['stored', []])
})
