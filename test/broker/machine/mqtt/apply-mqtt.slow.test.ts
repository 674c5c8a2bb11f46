import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { queueOffset } from '../../../../src/base/brand.ts'
import { HOLDER_LEASE_MS } from '../../../../src/base/limits.ts'
import type { KvRows } from '../../../../src/base/ports.ts'
import { Prng } from '../../../../src/base/prng.ts'
import { examineRows } from '../../../../src/broker/load-machine.ts'
import type { Command } from '../../../../src/broker/machine/commands.ts'
import { MQTT_LEVEL } from '../../../../src/broker/machine/levels.ts'
import { BrokerMachine } from '../../../../src/broker/machine/machine.ts'
import { MQTT_TABLES } from '../../../../src/broker/machine/mqtt/load-mqtt.ts'
import type { MqttBatch } from '../../../../src/broker/machine/mqtt/operations.ts'
import { LIGHT_QUEUES_END, LIGHT_QUEUES_START } from '../../../../src/broker/machine/queue/light-queues.ts'
import { MachineState } from '../../../../src/broker/machine/state.ts'
import { entryOf, Harness, loadAny, SMALL_WINDOWS } from '../support/harness.ts'
import { storedMessage } from '../support/messages.ts'
import { anyMqttCommand } from '../support/mqtt-commands.ts'
import { connectOf, found, MqttScene, publication } from '../support/mqtt-scene.ts'

const REFUSED = { type: 'changedMeanwhile' }
const WILL = publication('state', 'offline')

function batchOf(sequence: number, operations: MqttBatch['operations'] = [], incarnation = 1): MqttBatch {
  return { type: 'mqttBatch', member: 'a', incarnation, sequence, operations }
}

describe('a batch', () => {
  test('that is repeated gets its first results and changes nothing, also after a restart', () => {
    const scene = new MqttScene()
    const connection = scene.connect('c')
    const publish = { type: 'publish', connection, receipt: 0, message: publication('a', 'x') } as const
    const first = scene.one(batchOf(2, [publish, connectOf('d'), { type: 'refused', refusal: 'diskFull' }]))
    expect(first).toMatchObject({
      results: [{ type: 'done' }, { type: 'connected' }, { refusal: 'diskFull' }],
    })
    scene.restart()
    expect(scene.one(batchOf(2, [publish, connectOf('d'), publish]), 5_000)).toEqual(first)
    expect(scene.queued()).toEqual(['x'])
  })

  test('out of sequence or of an unknown incarnation is refused', () => {
    const scene = new MqttScene()
    scene.batch([])
    scene.batch([])
    const late = [batchOf(0), batchOf(1, [connectOf('c')]), batchOf(4, [connectOf('c')]), batchOf(1, [], 2)]
    expect(scene.apply(late)).toEqual(late.map(() => REFUSED))
    expect(scene.mqtt.sessions.size).toBe(0)
  })

  test('of a new incarnation ends the lease of the old one, but not those of other members', () => {
    const scene = new MqttScene()
    scene.connect('c')
    scene.connect('d', {}, 'b')
    scene.one(batchOf(0, [], 2))
    expect(scene.one(batchOf(2))).toEqual(REFUSED)
    expect(scene.one(batchOf(1, [connectOf('c'), connectOf('d')], 2))).toMatchObject({
      results: [{ isResumed: true }, { refusal: 'inUse' }],
    })
    scene.check()
  })
})

test('the connections of a holder end only after its lease, in steps, and it cannot return between them', () => {
  const scene = new MqttScene()
  const [one, two] = [scene.connect('c', { will: WILL }), scene.connect('d', { will: WILL })]
  const holder = scene.session('c').fields.holder
  scene.one({ type: 'advance' }, HOLDER_LEASE_MS - 1)
  scene.batch([])
  scene.applyAfterPause([{ type: 'advance' }], 2 * HOLDER_LEASE_MS)
  scene.maintain({ type: 'endHolder', holder, connections: [one, two] }, HOLDER_LEASE_MS - 1)
  expect(scene.queued()).toEqual([])
  scene.maintain({ type: 'endHolder', holder, connections: [one] }, 1)
  expect([scene.queued(), scene.one(batchOf(4))]).toEqual([['offline'], REFUSED])
  scene.restart()
  scene.maintain({ type: 'endHolder', holder, connections: [one, two] })
  expect([scene.queued(), scene.mqtt.holders.size, scene.mqtt.sessions.size]).toEqual([
    ['offline', 'offline'],
    0,
    2,
  ])
})

test('light queues cycle through their numbers, past those in use, and topics skip them', () => {
  const [harness, state] = [new Harness(), new MachineState(SMALL_WINDOWS)]
  harness.machine = new BrokerMachine(state)
  state.nextQueue = LIGHT_QUEUES_START - 1
  harness.apply([
    { type: 'createTopic', name: 'old', messageType: 1, queueCount: 2 },
    { type: 'activate', level: MQTT_LEVEL },
    { type: 'createTopic', name: 'new', messageType: 1, queueCount: 1 },
  ])
  state.mqtt.counters.fields.lastQueue = LIGHT_QUEUES_END - 2
  const scene = Object.assign(new MqttScene(), { machine: harness.machine })
  const connection = scene.connect('c')
  const numbers = ['a', 'b'].map((text) => scene.subscribe(connection, text).filter.queue.queue)
  expect(numbers).toEqual([LIGHT_QUEUES_END - 1, LIGHT_QUEUES_START + 1])
  expect([scene.machine.topic('new')?.queues, scene.machine.faults()]).toEqual([[LIGHT_QUEUES_END], []])
})

/** Mostly MQTT, and what retention does to light queues. */
function anyCommand(random: Prng, machine: BrokerMachine): Command {
  const filters = [...machine.mqtt.filters.values()]
  if (filters.length === 0 || random.chance(0.9)) return anyMqttCommand(random, machine)
  const { queue, minOffset } = random.pick(filters).queue
  const offset = queueOffset(minOffset + random.below(4))
  return random.pick<Command>([
    { type: 'trim', queues: [{ queue, minOffset: offset }] },
    { type: 'trim', queues: [{ queue, minOffset: offset }] },
    { type: 'dropPages', queue, endPage: 9 },
    { type: 'moveUp', items: [{ queue, offset, position: machine.floor, stored: storedMessage(1) }] },
  ])
}

async function* rowsOf({ table }: Harness): KvRows {
  yield Array.from(table.values(), ({ key, value }) => [key, value ?? new Uint8Array()] as const)
}

test('after any commands there are no faults, and a member that restarts agrees with one that does not', async () => {
  const seen = new Set<string>()
  await fc.assert(
    fc.property(fc.noShrink(fc.nat()), async (seed) => {
      const random = new Prng(seed)
      const [running, restarting] = [new MqttScene(), new MqttScene()]
      for (let at = 0; at < 300; at++) {
        const command = anyCommand(random, running.machine)
        const laterMs = random.chance(0.02) ? HOLDER_LEASE_MS : random.pick([0, 500])
        const reply = running.one(command, laterMs)
        expect(restarting.one(command, laterMs)).toEqual(reply)
        expect(running.machine.faults()).toEqual([])
        if (reply.type === 'mqttResults')
          for (const result of reply.results)
            seen.add(result.type === 'refused' ? result.refusal : result.type)
        // A row that changes without being marked keeps this value in the table.
        restarting.drain()
        if (!random.chance(0.1)) continue
        restarting.restart()
        expect([restarting.digest, restarting.mqtt.memoryBytes]).toEqual([
          running.digest,
          running.mqtt.memoryBytes,
        ])
        for (const table of ['holders', 'sessions', 'subscriptions', 'held'] as const)
          expect(fieldsOf(restarting.mqtt[table])).toEqual(fieldsOf(running.mqtt[table]))
      }
      running.check()
      expect(await examineRows(rowsOf(running))).toEqual(running.machine.digests().applied)
    }),
    { numRuns: 20 },
  )
  expect([...seen].sort().join(' ')).toBe(
    'connected done ended inUse malformed noReceipt noSubscription otherUser subscribed',
  )
})

function fieldsOf(rows: ReadonlyMap<number, { readonly fields: unknown }>): unknown[] {
  return Array.from(rows, ([id, { fields }]) => [id, fields])
}

test('a command with any byte changed is applied or refused, and leaves a state that loads', () => {
  const [random, scene] = [new Prng(3), new MqttScene()]
  for (let at = 0; at < 2_000; at++) {
    const entry = entryOf(scene.nowMs, [anyMqttCommand(random, scene.machine)])
    const bodyStart = entryOf(scene.nowMs, [{ type: 'advance' }]).length
    if (random.chance(0.5)) entry[random.below(entry.length, bodyStart)] = random.below(256)
    scene.applyData(entry)
    if (at % 100 === 0) scene.check()
  }
  expect(found(scene.machine.queue(1)).nextOffset).toBeGreaterThan(100)
})

test('the loader and its dry run report each MQTT row that is missing, cut or changed', async () => {
  const scene = new MqttScene()
  const connection = scene.connect('c', { will: WILL })
  for (const text of ['a', '$share/g/a']) scene.subscribe(connection, text)
  scene.retain(connection, 'a', 'x')
  scene.maintain({ type: 'takeRole', epoch: 0 })
  scene.drain()
  const rows = [...scene.table].filter(([, { key }]) => MQTT_TABLES.includes(key[1] ?? 0))
  expect(new Set(rows.map(([, { key }]) => key[1])).size).toBe(MQTT_TABLES.length)
  for (const [name, row] of rows) {
    const bytes = row.value ?? new Uint8Array()
    const changed = Array.from(bytes.subarray(1), (byte, at) => bytes.with(at + 1, byte ^ 1))
    for (const value of [null, bytes.subarray(0, -1), ...changed]) {
      if (value === null) scene.table.delete(name)
      else scene.table.set(name, { key: row.key, value })
      expect(loadAny(scene.table.values()).problems).not.toEqual([])
      await expect(examineRows(rowsOf(scene))).rejects.toMatchObject({ code: 'DATA_DAMAGED' })
    }
    scene.table.set(name, row)
  }
})
