/** One failed read, proposal or snapshot leaves a replica usable. These tests use only the replica's public interface. */
import { describe, expect, onTestFinished, test } from 'vitest'
import { BrokerError } from '../../../src/base/errors.ts'
import { settle } from '../../support/simulated/manual-clock.ts'
import { dropped } from '../fake-group.ts'
import { FakeLedger } from '../fake-ledger.ts'

const TIMEOUT_MS = 15_000
/** Longer than replicas wait for a snapshot that one of them has offered. */
const UPLOAD_WAIT_MS = 60_000

const LIST = {
  initial: (): unknown[] => [],
  apply: (list: unknown[], command: unknown) => list.push(command),
  save: (list: unknown[]) => JSON.stringify(list),
  load: (bytes: Uint8Array): unknown[] => JSON.parse(bytes.toString()),
}

type World = Awaited<ReturnType<typeof start>>

/** Starts a fault, and returns the function that ends it. */
type Fault = (world: World) => () => void

const forbidden = (): BrokerError => new BrokerError('FORBIDDEN', 'not allowed')
const full = (): BrokerError => new BrokerError('LIMIT_REACHED', 'full')

function failing(call: string, error: () => BrokerError): Fault {
  return ({ link }) => {
    const { carry } = link
    link.carry = ({ name }, run) => (name === call ? Promise.reject(error()) : run())
    return () => (link.carry = carry)
  }
}

const stall: Fault = ({ link }) => {
  link.isStalled = true
  return () => (link.isStalled = false)
}

function saving(save: () => unknown): Fault {
  return ({ handlers }) => {
    handlers.save = save
    return () => (handlers.save = LIST.save)
  }
}

describe('reads', () => {
  test.each([
    ['is refused', failing('Status', forbidden), 'FORBIDDEN'],
    ['reaches no member', failing('Status', dropped), 'UNAVAILABLE'],
    ['times out behind the ledger', stall, 'UNAVAILABLE'],
  ])('after a read that %s, the next read is current', async (_, fault, code) => {
    const world = await start()
    const other = await start(world.fake)
    const expected: number[] = []
    for (const command of [1, 2]) {
      const end = fault(world)
      expected.push(command)
      await other.replica.propose(command)
      expect(await failureOf(world, world.replica.read())).toMatchObject({ code })
      expected.push(-command)
      await other.replica.propose(-command)
      const reading = world.replica.read()
      end()
      expect(await reading).toEqual(expected)
    }
  })

  test('a read that begins during a failing read succeeds', async () => {
    const world = await start()
    const held = holdNext(world, 'Status')
    const first = world.replica.read()
    const fail = await held
    const second = world.replica.read()
    fail(forbidden())
    await expect(first).rejects.toMatchObject({ code: 'FORBIDDEN' })
    expect(await second).toEqual([])
  })

  test('a cancelled read fails neither a concurrent read nor a later one', async () => {
    const world = await start()
    const end = stall(world)
    await (await start(world.fake)).replica.propose('a')
    const abort = new AbortController()
    const [cancelled, concurrent] = [world.replica.read({ signal: abort.signal }), world.replica.read()]
    abort.abort()
    await expect(cancelled).rejects.toMatchObject({ code: 'CANCELLED' })
    end()
    expect([await concurrent, await world.replica.read()]).toEqual([['a'], ['a']])
  })
})

describe('proposals', () => {
  test.each([
    ['is refused', failing('Append', forbidden), 'FORBIDDEN', []],
    ['finds the ledger full', failing('Append', full), 'LIMIT_REACHED', []],
    ['reaches no member', failing('Append', dropped), 'UNAVAILABLE', []],
    ['is stored but times out', stall, 'UNAVAILABLE', ['failed']],
  ])('after a proposal that %s, the next one gets its own result', async (_, fault, code, stored) => {
    const world = await start()
    const end = fault(world)
    expect(await failureOf(world, world.replica.propose('failed'))).toMatchObject({ code })
    end()
    expect(await world.replica.propose('next')).toBe(stored.length + 1)
    expect(await world.replica.read()).toEqual([...stored, 'next'])
  })

  test('a proposal that waits behind a failing one succeeds', async () => {
    const world = await start()
    const held = holdNext(world, 'Append')
    const first = world.replica.propose('failed')
    const fail = await held
    const second = world.replica.propose('next')
    fail(forbidden())
    await expect(first).rejects.toMatchObject({ code: 'FORBIDDEN' })
    expect([await second, await world.replica.read()]).toEqual([1, ['next']])
  })

  test('failed proposals do not count towards the limit of 1 GiB that may be pending', async () => {
    const world = await start()
    const command = 'x'.repeat(2 ** 21)
    const end = failing('Append', forbidden)(world)
    for (let n = 0; n < 512; n++) {
      await expect(world.replica.propose(command)).rejects.toMatchObject({ code: 'FORBIDDEN' })
      // The recorded calls would keep every entry in memory.
      world.calls.length = 0
    }
    end()
    expect(await world.replica.propose(command)).toBe(1)
  }, 60_000)
})

describe('snapshots', () => {
  const FAULTS: [string, Fault][] = [
    ['`save` throws', saving(() => JSON.parse('{'))],
    [
      'the stream of `save` breaks',
      saving(async function* () {
        yield Buffer.from('[')
        throw new Error('broken')
      }),
    ],
    ['the status is refused', failing('Status', forbidden)],
    ['the upload is refused', failing('SaveSnapshot', forbidden)],
    ['the upload reaches no member', failing('SaveSnapshot', dropped)],
    ['the trim is refused', failing('Trim', forbidden)],
  ]

  test.each(FAULTS)('after %s, the same replica snapshots and trims again', async (_, fault) => {
    const world = await start(new FakeLedger(), { snapshotEvery: 1 })
    const { fake, replica, reports } = world
    await proposeUntil(world, () => fake.snapshots.length > 0)
    const end = fault(world)
    await proposeUntil(world, () => reports.length > 0)
    end()
    const failedAt = fake.entries.length
    fake.timeMs += UPLOAD_WAIT_MS
    await proposeUntil(world, () => fake.firstIndex > failedAt)
    expect(await (await start(fake)).replica.read()).toEqual(await replica.read())
  })

  test.each(FAULTS)('after %s, the same replica can free a full ledger', async (_, fault) => {
    const world = await start()
    const { fake, replica, clock } = world
    await proposeUntil(world, () => fake.snapshots.length > 0)
    await replica.propose('last')
    const end = fault(world)
    // Only a new snapshot makes room.
    fake.retention = { ...fake.retention, entriesMax: 1 }
    await expect(replica.propose('refused')).rejects.toMatchObject({ code: 'LIMIT_REACHED' })
    end()
    clock.now += TIMEOUT_MS
    await replica.propose('next')
    expect((await (await start(fake)).replica.read()).slice(-2)).toEqual(['last', 'next'])
  })

  test('a replica that has fallen behind loads the snapshot after a download has failed', async () => {
    const world = await start()
    const resume = stall(world)
    const other = await start(world.fake, { snapshotEvery: 1 })
    await proposeUntil(other, () => world.fake.firstIndex > 1)
    const end = failing('LoadSnapshot', dropped)(world)
    resume()
    await expect.poll(() => world.reports).toMatchObject({ 0: { code: 'UNAVAILABLE' } })
    end()
    expect(await world.replica.read()).toEqual(await other.replica.read())
  })
})

async function start(fake = new FakeLedger(), options: object = {}) {
  const client = fake.client()
  onTestFinished(() => client.connection.close())
  const handlers: { save: (list: unknown[]) => unknown } = { save: LIST.save }
  const replica = await client.ledger.replicate({ ...LIST, save: (list) => handlers.save(list), ...options })
  return { ...client, fake, handlers, replica }
}

/** Lets the client's timers expire until the call has ended. */
async function failureOf({ timers }: World, call: Promise<unknown>): Promise<unknown> {
  const pending = Symbol('pending')
  const outcome = call.catch((error: unknown) => error)
  while ((await Promise.race([outcome, settle().then(() => pending)])) === pending) timers.advance(TIMEOUT_MS)
  return outcome
}

/** Resolves when the next call of this name has arrived, with the function that fails it. */
function holdNext({ link }: World, call: string): Promise<(error: BrokerError) => void> {
  const { carry } = link
  return new Promise((arrived) => {
    link.carry = ({ name }, run) => {
      if (name !== call) return run()
      link.carry = carry
      return new Promise((_, fail) => arrived(fail))
    }
  })
}

async function proposeUntil({ replica }: World, isDone: () => boolean): Promise<void> {
  for (let n = 0; !isDone(); n++) {
    expect(n, 'proposals').toBeLessThan(1_000)
    await replica.propose(n)
    await settle()
  }
}
