import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { HOLDER_LEASE_MS } from '../../../../src/base/limits.ts'
import { Prng } from '../../../../src/base/prng.ts'
import type { Open } from '../../../../src/broker/machine/amqp/operations.ts'
import { hasHomeState } from '../../../../src/broker/machine/lease/home-group.ts'
import { plainPolicy } from '../../../../src/broker/machine/catalog/group-policy.ts'
import { JMS_GROUP_NOT_FIFO_LEVEL } from '../../../../src/broker/machine/levels.ts'
import { anyAmqpCommand } from '../support/amqp-commands.ts'
import { AmqpScene } from '../support/amqp-scene.ts'
import { AnyCommands } from '../support/any-command.ts'
import { joinAs, knownGroup } from '../support/cluster.ts'
import { SMALL_WINDOWS } from '../support/harness.ts'
import { found } from '../support/mqtt-scene.ts'

const SOLE: Open = { type: 'open', containerId: 'c', isSole: true, user: '', peerAddress: 'h:1' }

test('a member cannot use the connection of another', () => {
  const scene = new AmqpScene()
  expect(scene.outcome({ type: 'close', connection: scene.open(), isLost: false }, 'b')).toBe('ended')
})

test('a client id has one connection until the lease of its holder expires', () => {
  const scene = new AmqpScene()
  const first = scene.result('opened', SOLE).connection
  expect([scene.outcome(SOLE, 'b'), scene.outcome({ ...SOLE, isSole: false }, 'b')]).toEqual([
    'inUse',
    'inUse',
  ])
  scene.one({ type: 'advance' }, HOLDER_LEASE_MS)
  expect(scene.outcome(SOLE, 'b')).toBe('opened')
  expect(scene.changed()).toEqual([first])
  scene.check()
})

test('connections that are not sole share a container id, and keep a sole one out', () => {
  const scene = new AmqpScene()
  scene.open()
  scene.open()
  expect([scene.outcome(SOLE), scene.outcome({ ...SOLE, containerId: 'é'.repeat(128) })]).toEqual([
    'inUse',
    'invalid',
  ])
})

test('a holder is ended only after its lease, and its messages return as redelivered', () => {
  const scene = new AmqpScene()
  const connection = scene.open()
  scene.send(connection, ['x'])
  scene.take(scene.attach(connection))
  const step = {
    type: 'endHolder',
    holder: found([...scene.amqp.holders.keys()][0]),
    connections: [connection],
  } as const
  scene.maintain(step, HOLDER_LEASE_MS - 1)
  expect(scene.amqp.connections.size).toBe(1)
  scene.maintain(step, 1)
  expect([scene.amqp.holders.size, scene.amqp.links.size, scene.amqp.memoryBytes]).toEqual([0, 0, 0])
  expect(scene.machine.visibleClaims(1, 1, scene.machine.now, 9)).toMatchObject([{ offset: 0, attempt: 1 }])
  scene.check()
})

test('only the home group takes batches, and it keeps its role while a JMS queue has a position', () => {
  const scene = new AmqpScene()
  scene.apply([joinAs('a'), { type: 'setBrokerGroup', group: knownGroup('b'), isOwn: false }])
  const first = { type: 'amqpBatch', member: 'z', incarnation: 1, sequence: 0, operations: [] } as const
  expect(scene.one(first)).toMatchObject({ code: 'WRONG_BROKER_GROUP' })
  scene.one({ type: 'mqttMaintain', steps: [{ type: 'takeRole', epoch: 0 }] })
  const connection = scene.open()
  scene.attach(connection)
  scene.close(connection)
  scene.one({ type: 'mqttMaintain', steps: [{ type: 'yieldRole' }] })
  expect(scene.one(first).type).toBe('amqpResults')
  scene.one({ type: 'deleteTopic', name: 'q' })
  expect(hasHomeState(scene.machine)).toBe(false)
})

test('a JMS group that reads no topic yet cannot become FIFO', () => {
  const scene = new AmqpScene()
  scene.open()
  const group = { name: 'JMS_SUB_wildcard', ...plainPolicy(3) }
  scene.apply([
    { type: 'activate', level: JMS_GROUP_NOT_FIFO_LEVEL },
    { type: 'createGroup', ...group, start: { from: 'latest' } },
  ])
  expect(scene.one({ type: 'updateGroup', ...group, fifo: true })).toMatchObject({ code: 'ILLEGAL_GROUP' })
  expect(scene.one({ type: 'updateGroup', ...group, attemptsMax: 5 }).type).toBe('group')
})

test('after any commands the invariants hold, and a member that restarts agrees with one that does not', async () => {
  const seen = new Set<string>()
  await fc.assert(
    fc.property(fc.noShrink(fc.nat()), (seed) => {
      const random = new Prng(seed)
      const source = new AnyCommands(random)
      const sizes = { ...SMALL_WINDOWS, bulkStepCostMax: 4 }
      const [running, restarting] = [new AmqpScene(sizes), new AmqpScene(sizes)]
      for (const scene of [running, restarting]) scene.skipTo(4_096)
      for (let at = 0; at < 300; at++) {
        const commands = random.chance(0.6)
          ? [anyAmqpCommand(random, running.machine)]
          : source.next(running.machine)
        const laterMs = random.pick([0, 0, 500])
        const replies = running.apply(commands, laterMs)
        expect(restarting.apply(commands, laterMs)).toEqual(replies)
        source.learn(commands, replies)
        for (const reply of replies)
          for (const result of reply.type === 'amqpResults' ? reply.results : [])
            seen.add(result.type === 'refused' ? result.refusal : result.type)
        if (random.chance(0.1)) restarting.check()
      }
      expect([running.machine.faults(), running.digest]).toEqual([[], restarting.digest])
      expect(running.amqp.memoryBytes).toBe(restarting.amqp.memoryBytes)
    }),
    { numRuns: 12 },
  )
  expect([...seen]).toEqual(
    expect.arrayContaining(['taken', 'created', 'inUse', 'staleReceipt', 'notAllowed']),
  )
})
