/** A host program that starts too many calls, throws anything, and closes at any moment. */
import { getEventListeners } from 'node:events'
import { describe, expect, test } from 'vitest'
import { DledgerError } from '../../../src/client/api/dledger-error.ts'
import { dropped } from '../fake-group.ts'
import { connect, LIST, start, turns } from './support.ts'

const never = (): Promise<never> => new Promise(() => {})

test('100,000 proposals and reads of one loop succeed, with one listener on their signal', async () => {
  const { replica } = await start({ apply: (list: unknown[], _c, _p, number: number) => list.push(number) })
  const { signal } = new AbortController()
  const calls = [replica.propose(0, { signal }), replica.read({ signal })]
  expect(getEventListeners(signal, 'abort')).toHaveLength(1)
  for (let n = 1; n < 100_000; n++) calls.push(replica.propose(0, { signal }), replica.read({ signal }))
  await Promise.all(calls)
  expect(new Set(await replica.read()).size).toBe(100_000)
  expect(getEventListeners(signal, 'abort')).toEqual([])
}, 60_000)

test('proposals wait beyond the timeout behind slow appends, but not behind failing ones', async () => {
  const { replica, link, clock } = await start()
  const burst = () => Promise.allSettled([1, 2, 3, 4].map((token) => replica.propose(0, { token })))
  link.carry = ({ name }, run) => ((clock.now += name === 'Append' ? 10_000 : 0), run())
  expect(await burst()).toMatchObject([1, 2, 3, 4].map((value) => ({ value })))
  link.carry = ({ name }, run) => (name === 'Append' ? Promise.reject(dropped()) : run())
  expect((await burst()).map(({ reason }) => reason.outcome)).toEqual(['unknown', 'none', 'none', 'none'])
})

test('calls wait beyond the timeout for a replica that is catching up', async () => {
  const world = await start({ apply: (list: unknown[]) => (world.timers.advance(5_000), list.push(0)) })
  world.link.isStalled = true
  const other = await start({}, world.fake)
  for (let n = 0; n < 9; n++) await other.replica.propose(n)
  const proposing = world.replica.propose(9)
  await turns(3)
  const reading = world.replica.read()
  await turns(3)
  world.link.isStalled = false
  expect([await proposing, (await reading).length]).toEqual([10, 10])
})

describe.each([
  ['an object without a prototype', () => Object.create(null)],
  ['undefined', () => undefined],
  ['an error of the client', () => new DledgerError('CLOSED', 'of another client')],
  ['a proxy that throws', () => new Proxy({}, { getPrototypeOf: () => JSON.parse('{') })],
])('throwing %s is an ordinary failure', (_, create) => {
  const thrown = create()
  const fail = (): never => {
    throw thrown
  }
  const check = (error: DledgerError): void =>
    expect([error.code, error.cause === thrown]).toEqual(['HANDLER_FAILED', true])

  test('in initial', async () => check(await start({ initial: fail }).catch((error) => error)))

  test('in apply', async () => {
    const { replica } = await start({ apply: fail })
    check(await replica.propose(0).catch((error) => error))
  })

  test('in save, its stream and load', async () => {
    const stream = () => ({ [Symbol.asyncIterator]: () => ({ next: fail }) })
    for (const options of [{ save: fail }, { save: stream }, { load: fail }]) {
      const { replica, reports } = await start(options)
      await replica.propose(0)
      await replica.close()
      check(reports[0])
    }
    const { replica, fake } = await start()
    await replica.propose(0)
    await replica.close()
    check(await start({ load: fail }, fake).catch((error) => error))
  })
})

test('an apply that rejects causes no unhandled rejection', async () => {
  const { replica } = await start({ apply: async () => JSON.parse('{') })
  await expect(replica.propose(0)).rejects.toThrow('must be synchronous')
  await turns(2)
})

test.each(['replica', 'connection'])(
  'closing the %s at any step leaves no call and no timer',
  async (owner) => {
    for (let steps = 0; steps < 40; steps++) {
      const world = await start({ snapshotEvery: 1 })
      const { replica, fake, link, timers, calls } = world
      fake.retention = { ...fake.retention, entriesMax: 2 }
      link.carry = async (_, run) => (await turns(1), run())
      const work = [1, 2, 3, 4].flatMap((token) => [replica.propose(0, { token }), replica.read()])
      const settled = Promise.allSettled([...work, replica.stopped])
      await turns(steps)
      await world[owner].close()
      const made = calls.length
      await settled
      await turns(5)
      expect([timers.timers, calls.length]).toEqual([0, made])
    }
  },
)

test('closing the client ends the calls that wait for a save or a load that never ends', async () => {
  const { replica, connection, timers } = await start({ save: never })
  await replica.propose('a')
  const proposing = replica.propose('b').catch((error) => error)
  await turns(3)
  await connection.close()
  expect(await proposing).toMatchObject({ code: 'CLOSED', outcome: 'unknown' })
  await Promise.all([replica.stopped, replica.close()])
  expect(timers.timers).toBe(0)

  const saved = await start()
  await saved.replica.propose('a')
  await saved.replica.close()
  const client = connect(saved.fake)
  const starting = client.ledger.replicate({ ...LIST, load: never }).catch((error) => error)
  await turns(3)
  await client.connection.close()
  expect(await starting).toMatchObject({ code: 'CLOSED' })
})

test('closing a replica waits a minute for a save that never ends', async () => {
  const { replica, timers, reports } = await start({ save: never })
  await replica.propose('a')
  const closing = replica.close()
  timers.advance(60_000)
  await closing
  expect([timers.timers, reports]).toMatchObject([0, [{ code: 'HANDLER_FAILED' }]])
})

test('the random source of the connection decides what a replica writes', async () => {
  const entryFor = async (value: number): Promise<string> => {
    const { connection, ledger, fake } = connect()
    Object.assign(connection.options, { random: () => value })
    await (await ledger.replicate(LIST)).propose('a')
    return fake.entries[0].body.toString()
  }
  expect(await entryFor(0.5)).toBe(await entryFor(0.5))
  expect(await entryFor(0.5)).not.toBe(await entryFor(0.25))
})
