import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import {
  changePlacement,
  type PlacementPort,
  syncPlacement,
} from '../../../src/cluster/placement/change-placement.ts'
import type { Placement } from '../../../src/base/cluster/broker-groups.ts'
import { BrokerError } from '../../../src/base/errors.ts'
import { keyOf, place, placement } from '../../broker/machine/support/cluster.ts'
import { settle } from '../../support/simulated/manual-clock.ts'
import { NAMES, World } from './world.ts'

const DOWN = new BrokerError('NO_LEADER', 'the group is down', { outcome: 'unknown' })
const KEYS = Array.from({ length: 8 }, (_, n) => `key-${n}`)

function moveTo(
  port: PlacementPort,
  groups: string,
  signal = new AbortController().signal,
): Promise<Placement> {
  return changePlacement(port, { topic: 'orders', target: () => groups.split(''), fenceMs: 300 }, signal)
}

function everywhere(value: Placement): Placement[] {
  return NAMES.map(() => value)
}

function withBacklog(): World {
  const world = new World(placement(1, 'a'))
  world.shards.a.send({ key: keyOf('b', 'ab'), id: 1 })
  return world
}

test('a change waits for the consumers, reaches every group, and changes nothing when repeated', async () => {
  const world = withBacklog()
  const port = world.port((call, group) => {
    if (group === undefined) world.shards.a.consume()
    return call()
  })
  expect(await moveTo(port, 'ba')).toEqual(placement(3, 'ab'))
  expect(world.nowMs).toBe(200)
  await moveTo(port, 'ab')
  expect(world.placements).toEqual(everywhere(placement(3, 'ab')))
})

test('a lagging consumer group is named, and the change is rolled back', async () => {
  const world = withBacklog()
  await expect(moveTo(world.port(), 'ab')).rejects.toMatchObject({
    code: 'ILLEGAL_OPERATION',
    message: expect.stringContaining(
      'consumer group "shop" has not finished 1 message of topic "orders" in broker group a',
    ),
  })
  expect(world.placements).toEqual(everywhere(placement(3, 'a')))
})

test('a consumer group that has reached only the new owner blocks the change', async () => {
  const world = withBacklog()
  world.shards.a.consume()
  world.shards.a.consume()
  world.shards.b.scene.one({ type: 'contact', group: 'late', topicId: 1, timeOffsets: [] })
  await expect(moveTo(world.port(), 'ab')).rejects.toThrow(
    'consumer group "late" has not finished 1 message of topic "orders" in broker group a',
  )
})

test('a cancelled change is rolled back', async () => {
  const world = withBacklog()
  await expect(moveTo(world.port(), 'ab', AbortSignal.abort(new Error('cancelled')))).rejects.toThrow(
    'cancelled',
  )
  expect(world.placements).toEqual(everywhere(placement(3, 'a')))
})

test('a group that fails during a change keeps no other group fenced', async () => {
  const world = withBacklog()
  const isDown = (group?: string): boolean => group === 'b' && world.shards.a.placement?.epoch !== 1
  const port = world.port((call, group) => (isDown(group) ? Promise.reject(DOWN) : call()))
  await expect(moveTo(port, 'ab')).rejects.toThrow('until you repeat the command')
  expect(world.placements).toEqual([placement(3, 'a'), placement(1, 'a'), placement(3, 'a')])
})

test('an interrupted change is finished by a repeat, and rolled back by a change to other groups', async () => {
  for (const [groups, epoch] of [
    ['ab', 3],
    ['a', 3],
    ['ac', 5],
  ] as const) {
    const world = new World(placement(1, 'a'))
    world.shards.a.scene.one(place('orders', placement(2, 'a', 'ab')))
    await moveTo(world.port(), groups)
    expect(world.placements).toEqual(everywhere(placement(epoch, groups)))
  }
})

test('concurrent additions both take effect', async () => {
  const world = new World(placement(1, 'a'))
  const add = (group: string): Promise<Placement> =>
    changePlacement(
      world.port(),
      { topic: 'orders', target: (current) => [...current, group], fenceMs: 0 },
      new AbortController().signal,
    )
  await Promise.all([add('b'), add('c')])
  expect(world.shards.a.placement?.groups).toEqual(NAMES)
})

test('the keys of a removed group move without it', async () => {
  const world = withBacklog()
  expect(await moveTo({ ...world.port(), groups: ['b', 'c'] }, 'c')).toEqual(placement(3, 'c'))
})

test('a topic without a placement is placed on the first group that has it', async () => {
  const world = new World()
  world.shards.a.scene.one({ type: 'deleteTopic', name: 'orders' })
  await syncPlacement(world.port(), 'orders')
  expect(world.placements).toEqual([undefined, placement(1, 'b'), placement(1, 'b')])
  await expect(moveTo(world.port(), 'ab')).rejects.toThrow('broker group a does not have topic "orders"')
  await expect(moveTo(world.port(), '')).rejects.toThrow('no broker group would be left')
  await expect(syncPlacement(world.port(), 'missing')).rejects.toMatchObject({ code: 'TOPIC_NOT_FOUND' })
})

test('a new shard that sorts first does not get the placement when a read missed the existing one', async () => {
  const world = new World()
  const port = world.port(async (call, group) => {
    const result = await call()
    if (group === 'c') world.shards.b.scene.one(place('orders', placement(1, 'b')))
    return result
  })
  expect(await syncPlacement(port, 'orders')).toEqual(placement(1, 'b'))
})

test('groups that disagree on an epoch are reported and left unchanged', async () => {
  const world = new World()
  world.shards.a.scene.one(place('orders', placement(1, 'a')))
  world.shards.b.scene.one(place('orders', placement(1, 'b')))
  await expect(moveTo(world.port(), 'ab')).rejects.toThrow('broker groups a, b disagree on epoch 1')
  expect(world.shards.c.placement).toBeUndefined()
})

/** Coordinators whose requests and responses are delivered, lost or delayed one at a time. */
class Coordinators {
  readonly pending: ((isLost: boolean) => void)[] = []
  readonly errors: unknown[] = []
  readonly #running: ({ isAlive: boolean } | undefined)[] = []

  start(world: World, slot: number, groups: string): void {
    if (this.#running[slot]?.isAlive === true) return
    const self = { isAlive: true }
    this.#running[slot] = self
    const port = world.port(
      (call) =>
        new Promise((resolve, reject) => {
          if (!self.isAlive) return
          const request = (isLost: boolean): void => {
            // A request whose caller has timed out can still arrive later.
            if (isLost) return void (reject(DOWN), this.pending.push(request))
            const result = call()
            result.catch(() => undefined)
            this.pending.push((isDropped) => (isDropped ? reject(DOWN) : resolve(result)))
          }
          this.pending.push(request)
        }),
    )
    void moveTo(port, groups)
      .catch((error: unknown) => this.errors.push(error))
      .finally(() => (self.isAlive = false))
  }

  crash(slot: number): void {
    const self = this.#running[slot]
    if (self !== undefined) self.isAlive = false
  }

  deliver(pick: number, isLost: boolean): void {
    this.pending.splice(pick % Math.max(1, this.pending.length), 1)[0]?.(isLost)
  }
}

test('no key is writable in two groups or reordered, whatever two crashing coordinators do', async () => {
  const weights = { deliver: 120, consume: 40, send: 14, start: 8, newLeader: 2, crash: 1, lose: 1 }
  const action = fc.oneof(
    ...Object.entries(weights).map(([name, weight]) => ({ arbitrary: fc.constant(name), weight })),
  )
  const steps = fc.noBias(fc.array(fc.tuple(action, fc.nat(839)), { minLength: 600, maxLength: 600 }))
  const targets = ['a', 'b', 'c', 'ab', 'ac', 'bc', 'abc']
  let moves = 0
  const property = fc.property(steps, async (run) => {
    const world = new World(placement(1, 'ab'))
    const shards = Object.values(world.shards)
    const coordinators = new Coordinators()
    const finished = new Map<string, number>()
    const owners = new Map<string, number>()
    let checked = ''
    const consume = (shard: (typeof shards)[number] | undefined): void => {
      const sent = shard?.consume()
      if (sent === undefined) return
      expect(sent.id, `order of ${sent.key}`).toBeGreaterThan(finished.get(sent.key) ?? -1)
      finished.set(sent.key, sent.id)
    }
    for (const [id, [name, pick]] of run.entries()) {
      const shard = shards[pick % shards.length]
      // The producer tries every group, as one with an arbitrarily stale route would.
      if (name === 'send') for (const one of shards) one.send({ key: KEYS[pick % KEYS.length] ?? '', id })
      else if (name === 'consume') consume(shard)
      else if (name === 'newLeader') shard?.newLeader()
      else if (name === 'start') coordinators.start(world, pick % 2, targets[pick % targets.length] ?? '')
      else if (name === 'crash') coordinators.crash(pick % 2)
      else coordinators.deliver(pick, name === 'lose')
      if (name === 'deliver' || name === 'lose') await settle()
      const epochs = world.placements.map((one) => one?.epoch).join()
      if (epochs === checked) continue
      checked = epochs
      for (const key of KEYS) {
        const owner = shards.findIndex((one) => one.accepts(key))
        if (owner < 0) continue
        if (owner !== shards.findLastIndex((one) => one.accepts(key))) expect.fail(`${key} has two owners`)
        if (owner !== (owners.get(key) ?? owner)) moves++
        owners.set(key, owner)
      }
    }
    expect(coordinators.errors.filter((error) => !(error instanceof BrokerError))).toEqual([])
    for (const shard of shards.toReversed()) for (let n = 0; n < 2 * shard.stored.length; n++) consume(shard)
    // From any state, one undisturbed command completes.
    const final = await moveTo(world.port(), 'bc')
    expect(world.placements).toEqual(everywhere(placement(final.epoch, 'bc')))
  })
  await fc.assert(property, { numRuns: 60, endOnFailure: true })
  expect(moves).toBeGreaterThan(100)
}, 120_000)
