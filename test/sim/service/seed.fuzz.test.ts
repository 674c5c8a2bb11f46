/** A few seeds of the service ring as part of every test run. `npm run sim -- --ring service` runs many. */
import { expect, test } from 'vitest'
import { asBrokerError } from '../../../src/base/health/defects.ts'
import type * as amqp from '../../../src/broker/machine/amqp/operations.ts'
import type { Operation, Step } from '../../../src/broker/machine/mqtt/operations.ts'
import { DELIVERY_RING_KINDS } from './delivery/plan.ts'
import { runServiceSeed } from './seed.ts'
import {
  drawDirectedSettings,
  drawServiceSettings,
  ENVIRONMENT,
  SERVICE_FAULTS,
  type ServiceFault,
  type ServiceSettings,
} from './settings.ts'
import { TRACE_TARGETS } from './checks/trace-oracle.ts'
import { KIND_NAMES } from './checks/watchdog.ts'

const MQTT_PARTS: readonly (Operation<unknown> | Step)['type'][] = [
  'connect',
  'close',
  'publish',
  'release',
  'subscribe',
  'unsubscribe',
  'progress',
  'refused',
  'endHolder',
  'expireSession',
  'disconnect',
  'deleteSession',
  'deleteRetained',
  'moveHeld',
  'discardWill',
  'takeRole',
  'yieldRole',
  'relay',
]

const AMQP_PARTS: readonly (amqp.Operation | amqp.Step)['type'][] = [
  'open',
  'close',
  'attach',
  'lookup',
  'detach',
  'createTemporary',
  'deleteTemporary',
  'send',
  'grant',
  'settle',
  'explain',
  'inspect',
  'commit',
  'nothing',
  'refused',
  'endHolder',
  'disconnect',
  'deleteSubscription',
]

/** The ledger simulator draws these commands, and has their oracles. */
const LEDGER_RING_KINDS = [
  'campaign',
  'resign',
  'deposeWriters',
  'updateLedger',
  'saveSnapshot',
  'holdSnapshot',
  'abortSnapshot',
  'discardSnapshot',
  'deposeWriter',
]

/** A seed with a short fault phase, and only these faults. */
function shortened(seed: number, faults: readonly ServiceFault[]): ServiceSettings {
  const upgradeMs = faults.includes('upgrade') ? 10_000 : 0
  return { ...drawServiceSettings(seed), faults: new Set(faults), faultMs: 80_000, upgradeMs }
}

test('a few seeds pass, and together commit every kind of command', async () => {
  const verdicts = [
    await runServiceSeed(shortened(7, ['aged', 'smallSteps', 'mqtt', 'amqp'])),
    await runServiceSeed(shortened(1, ['upgrade', 'outage'])),
  ]
  const isMissing = (name: string): boolean => verdicts.every(({ tally }) => tally[name] === undefined)
  const kinds = [
    // Only a successor cluster records forks, and these seeds found none. The delivery ring ends stranded messages, and the sites ring resends.
    ...[...KIND_NAMES.values()]
      .filter((kind) => !['setForks', 'endStranded', 'resend', 'noteRecalls'].includes(kind))
      // Only an outage at an earlier format level causes this one.
      .filter((kind) => kind !== 'setGrace')
      .filter((kind) => ![...LEDGER_RING_KINDS, ...DELIVERY_RING_KINDS].includes(kind)),
    ...MQTT_PARTS.map((part) => `MQTT ${part}`),
    ...AMQP_PARTS.map((part) => `AMQP ${part}`),
  ].map((kind) => `committed: ${kind}`)
  // Each new operation changes what a seed draws, so further seeds run only while a kind is missing.
  for (const seed of [4, 2, 3, 5, 6]) {
    if (![...kinds, ...TRACE_TARGETS.map((name) => `reached: ${name}`)].some(isMissing)) break
    verdicts.push(await runServiceSeed(shortened(seed, ['smallSteps', 'mqtt', 'amqp'])))
  }
  expect(verdicts.flatMap(({ failure }) => failure ?? [])).toEqual([])
  expect(kinds.filter(isMissing), 'give the explorer an operation that causes these').toEqual([])
  const states = [
    'retention floor moved',
    'message delivered',
    'message dead-lettered',
    'message expired',
    'MQTT delivered',
    'MQTT willsPublished',
    'MQTT willsDiscarded',
    'AMQP transaction committed',
    'AMQP transaction rolledBack',
    ...TRACE_TARGETS,
  ]
  expect(states.map((state) => `reached: ${state}`).filter(isMissing)).toEqual([])
})

test('the same seed gives the same trace', async () => {
  const settings = { ...shortened(7, ['crash', 'mqtt', 'amqp']), faultMs: 20_000 }
  const verdict = await runServiceSeed(settings)
  expect(verdict.failure).toBeNull()
  expect((await runServiceSeed(settings, 10)).hash).toBe(verdict.hash)
})

test('a directed seed with the whole environment passes, and real backup files do not change its trace', async () => {
  const settings = drawDirectedSettings(9)
  expect([...settings.faults]).toEqual(ENVIRONMENT)
  const { failure, hash, tally } = await runServiceSeed(settings)
  expect(failure).toBeNull()
  expect(tally).toHaveProperty(['reached: incremental backup'])
  expect((await runServiceSeed(settings)).hash).toBe(hash)
})

test('the first five seeds have every condition', () => {
  const all = [1, 2, 3, 4, 5].map((seed) => drawServiceSettings(seed))
  const missing = SERVICE_FAULTS.filter((fault) => all.every(({ faults }) => !faults.has(fault)))
  expect(missing, 'only an episode may be missing').toEqual(['tableLoss'])
})

test('a defect that fails only a request still fails the run', async () => {
  const running = runServiceSeed(shortened(7, []))
  asBrokerError(new TypeError('a planted defect'))
  expect((await running).failure).toContain('a planted defect')
})

test('the first forty seeds draw every fault, and an outage under a retention by time', () => {
  const all = Array.from({ length: 40 }, (_, at) => drawServiceSettings(at + 1))
  expect(new Set(all.flatMap(({ faults }) => [...faults]))).toEqual(new Set(SERVICE_FAULTS))
  expect(all.some(({ faults, retention }) => faults.has('outage') && retention.bytes === undefined)).toBe(
    true,
  )
})
