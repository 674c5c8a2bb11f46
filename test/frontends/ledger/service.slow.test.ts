import { Readable } from 'node:stream'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { BrokerError } from '../../../src/base/errors.ts'
import type { CallContext, Flow } from '../../../src/rpc/service.ts'
import { GrpcFailure } from '../../../src/rpc/service.ts'
import { LedgerLeader } from '../../../src/frontends/ledger/ledger-leader.ts'
import { LedgerService } from '../../../src/frontends/ledger/service.ts'
import { ByteBudget } from '../../../src/rpc/limits/byte-budget.ts'
import type { Draft } from '../../../src/rpc/draft.ts'
import type { LedgerCalls } from '../../../src/rpc/generated/ledger-types.ts'
import { callsOf } from '../../../src/rpc/protos.ts'
import { SimBroker, type SimBrokerOptions } from '../../support/simulated/sim-broker.ts'

const calls = callsOf('dledger.v1.Ledger')

const alone = (): Promise<never> =>
  Promise.reject(new BrokerError('ILLEGAL_OPERATION', 'this member is alone'))
/** Changes of the members are tried with real ones: test/suites/integration/protocols/every-call.test.ts. */
const ALONE = { List: alone, Add: alone, Replace: alone, Remove: alone, Transfer: alone }

const MIB = 1024 * 1024

type Cluster = ConstructorParameters<typeof LedgerService>[0]['cluster']

/** The service of the only member of a group. */
class Case {
  readonly sim: SimBroker
  readonly service: LedgerService
  readonly budget: ByteBudget

  private constructor(sim: SimBroker, cluster: Partial<Cluster>) {
    this.sim = sim
    const { broker, ledgers, clock } = sim
    const common = { view: ledgers, log: broker.log, clock }
    this.budget = new ByteBudget(64 * MIB, clock, sim.logger)
    this.service = new LedgerService({
      budget: this.budget,
      ...common,
      leaderPart: new LedgerLeader({
        ...common,
        term: () => broker.log.role.term,
        requireCurrentWriters: () => broker.ledgerWriters.requireCurrent(),
        admission: broker.admission,
        repeats: broker.repeats,
      }),
      cluster: {
        leaderPlace: () => (broker.log.leading ? 'here' : 'nobody'),
        leaderChange: () => new Promise(() => undefined),
        callLeader: () => Promise.reject(new Error('this member is alone')),
        ...cluster,
      },
      leadership: () => broker.log.role,
      members: ALONE,
    })
    sim.onLedgers = (ids) => this.service.changed(ids)
  }

  static async start(options: SimBrokerOptions = {}, cluster: Partial<Cluster> = {}): Promise<Case> {
    return new Case(await SimBroker.start(options), cluster)
  }

  async unary<Name extends keyof LedgerCalls>(
    name: Name,
    request: Draft<LedgerCalls[Name]['request']>,
  ): Promise<LedgerCalls[Name]['response']> {
    const call = calls[name]
    const method = this.service.methods().find((one) => one.path === call?.path)
    if (call === undefined || method?.type !== 'unary') throw new Error(name)
    const handled = method.handle(contextOf(new AbortController().signal), call.request.encode(request))
    return call.response.decode(await this.sim.finish(handled)) as LedgerCalls[Name]['response']
  }

  append(ledger: string, texts: readonly string[]): Promise<LedgerCalls['Append']['response']> {
    return this.unary('Append', { ledger, entries: texts.map((text) => Buffer.from(text)) })
  }

  /** Starts a read; `end` breaks it off. */
  read(request: Draft<LedgerCalls['Read']['request']>): Reading {
    const call = calls['Read']
    const method = this.service.methods().find((one) => one.path === call?.path)
    if (call === undefined || method?.type !== 'flow') throw new Error('Read')
    const over = new AbortController()
    const reading: Reading = { texts: [], counts: [], end: () => over.abort(), done: Promise.resolve() }
    const flow: Flow = {
      over: over.signal,
      send: async (bytes) => {
        const { entries } = call.response.decode(bytes) as LedgerCalls['Read']['response']
        reading.counts.push(entries.length)
        reading.texts.push(...entries.map(({ index, body }) => `${index}:${Buffer.from(body).toString()}`))
        return !over.signal.aborted
      },
    }
    reading.done = method.handle(contextOf(over.signal), call.request.encode(request), flow)
    reading.done.catch(() => undefined)
    return reading
  }

  async readAll(request: Draft<LedgerCalls['Read']['request']>): Promise<readonly string[]> {
    const reading = this.read(request)
    await this.sim.finish(reading.done)
    return reading.texts
  }
}

interface Reading {
  readonly texts: string[]
  /** The entries of each response. */
  readonly counts: number[]
  readonly end: () => void
  done: Promise<void>
}

function contextOf(signal: AbortSignal): CallContext {
  return {
    metadata: () => undefined,
    peer: 'client:1',
    localAddress: 'member:1',
    deadlineMono: Number.POSITIVE_INFINITY,
    signal,
  }
}

function numbered(count: number): string[] {
  return Array.from({ length: count }, (_, n) => `e${n + 1}`)
}

async function codeOf(promise: Promise<unknown>): Promise<string | undefined> {
  try {
    await promise
  } catch (error) {
    return error instanceof GrpcFailure ? error.metadata['dledger-code'] : String(error)
  }
  return undefined
}

test.each([true, false])(
  'after a restore no candidate wins for the longest lease, once (the backup has a writer: %s)',
  async (hasWriter) => {
    const campaign = async (at: Case, candidateId: string, token = 0): Promise<number> =>
      (await at.unary('Campaign', { ledger: 'l', candidateId, token, leaseMs: 60_000 })).token
    const start = async (options: SimBrokerOptions, former?: Case): Promise<Case> => {
      await former?.sim.finish(former.sim.broker.close())
      const next = await Case.start({ ...options, after: former?.sim, tickMs: 250 })
      await next.sim.run(5_000, 250)
      return next
    }
    const old = await start({ clusterId: 'old' })
    await old.unary('CreateLedger', { name: 'l' })
    const token = hasWriter ? await campaign(old, 'a') : 1
    const founded = { clusterId: 'new', foundedAt: old.sim.log.lastIndex }
    const restored = await start(founded, old)
    const append = { ledger: 'l', entries: [Buffer.from('a')], token }
    expect(await codeOf(restored.unary('Append', append))).toBe('WRITER_FENCED')
    expect(await codeOf(campaign(restored, 'a', token))).toBe('WRITER_FENCED')
    await restored.sim.run(50_000, 250)
    expect(await campaign(restored, 'b')).toBe(0)
    await restored.sim.run(10_000, 250)
    const { writer } = await restored.unary('Status', { ledger: 'l' })
    expect(writer.token).toBeGreaterThan(token)
    expect(await campaign(await start(founded, restored), 'b', writer.token)).toBe(writer.token)
  },
)

test('until a fork is recorded, the leader accepts neither a campaign nor a token', async () => {
  const one = await Case.start({ clusterId: 'new', foundedAt: 1 })
  await one.unary('CreateLedger', { name: 'l' })
  vi.spyOn(one.sim.ledgers.writers, 'clusterId', 'get').mockReturnValue('old')
  expect(await codeOf(one.unary('Campaign', { ledger: 'l', candidateId: 'a' }))).toBe('BUSY')
  expect(await codeOf(one.unary('Append', { ledger: 'l', entries: [Buffer.of(1)], token: 1 }))).toBe('BUSY')
  expect(await codeOf(one.unary('Trim', { ledger: 'l', firstIndex: 1, token: 1 }))).toBe('BUSY')
  expect(await one.append('l', ['a'])).toMatchObject({ firstIndex: 1 })
})

test('a follower forwards the appends of many streams at once without a listener warning', async () => {
  const warnings = vi.spyOn(process, 'emitWarning')
  onTestFinished(() => warnings.mockRestore())
  let forwarded = (): void => undefined
  const callLeader: Cluster['callLeader'] = (_head, _request, signal) =>
    new Promise((_resolve, reject) => {
      signal.addEventListener('abort', () => reject(new Error('aborted')))
      forwarded()
    })
  const { service } = await Case.start({}, { leaderPlace: () => 'elsewhere', callLeader })
  const method = service.methods().find((one) => one.type === 'bidi')
  const bytes = Buffer.from(calls['Append'].request.encode({ ledger: 'l', entries: [Buffer.from('a')] }))
  for (let count = 0; count < 11; count++) {
    const stream = Object.assign(Readable.from([bytes]), { send: () => true, end: () => undefined })
    await new Promise<void>((resolve, reject) => {
      forwarded = resolve
      method.handle(contextOf(new AbortController().signal), stream).catch(reject)
    })
  }
  expect(warnings).not.toHaveBeenCalled()
})

describe('reading', () => {
  test('an entry of the largest size has a response to itself', async () => {
    const one = await Case.start()
    await one.unary('CreateLedger', { name: 'l' })
    await one.append('l', ['a', 'b', 'x'.repeat(4 * MIB), '', 'c'])
    const reading = one.read({ ledger: 'l' })
    await one.sim.finish(reading.done)
    expect(reading.counts).toEqual([2, 1, 2])
    expect(one.budget.usedBytes).toBe(0)
  })

  test('nothing is read from the log until the byte budget has room, and the wait is bounded', async () => {
    const one = await Case.start()
    await one.unary('CreateLedger', { name: 'l' })
    await one.append('l', ['x'.repeat(MIB)])
    one.budget.overdraw(64 * MIB)
    expect(await codeOf(one.readAll({ ledger: 'l' }))).toBe('BUSY')
    const reading = one.read({ ledger: 'l' })
    await one.sim.run(500)
    expect(reading.counts).toEqual([])
    one.budget.release(64 * MIB)
    await one.sim.finish(reading.done)
    expect(reading.counts).toEqual([1])
  })

  test('small entries of a large ledger are read while the largest entry would not fit', async () => {
    const one = await Case.start()
    await one.unary('CreateLedger', { name: 'l' })
    await one.append('l', ['a', 'x'.repeat(4 * MIB)])
    one.budget.overdraw(47 * MIB)
    expect(await one.readAll({ ledger: 'l', toIndex: 1 })).toEqual(['1:a'])
    expect(await codeOf(one.readAll({ ledger: 'l', fromIndex: 2 }))).toBe('BUSY')
  })

  test('entries of many pages come in order, from memory and from the table', async () => {
    const one = await Case.start()
    await one.unary('CreateLedger', { name: 'l' })
    for (let round = 0; round < 4; round++) {
      await one.append('l', numbered(1_000).slice(round * 250, round * 250 + 250))
      if (round % 2 === 0) await one.sim.run(500)
    }
    const expected = numbered(1_000).map((text, n) => `${n + 1}:${text}`)
    expect(await one.readAll({ ledger: 'l' })).toEqual(expected)
    expect(await one.readAll({ ledger: 'l', fromIndex: 200, toIndex: 700 })).toEqual(expected.slice(199, 700))
    expect(await one.readAll({ ledger: 'l', fromIndex: 1_001 })).toEqual([])
  })

  test('a time finds the first entry at or after it', async () => {
    const one = await Case.start()
    await one.unary('CreateLedger', { name: 'l' })
    const times: number[] = []
    for (const text of ['a', 'b', 'c']) {
      times.push((await one.append('l', [text, text])).appendedAtMs)
      await one.sim.run(100)
    }
    const at = (timeMs: number): Promise<readonly string[]> =>
      one.readAll({ ledger: 'l', fromTimeMs: timeMs, toIndex: 5 })
    expect(await at(0)).toHaveLength(5)
    expect((await at(times[1] ?? 0))[0]).toBe('3:b')
    expect((await at((times[1] ?? 0) + 1))[0]).toBe('5:c')
    expect(await at((times[2] ?? 0) + 1)).toEqual([])
  })

  test('reading and asking for the status leave no entry in the log', async () => {
    const one = await Case.start()
    await one.unary('CreateLedger', { name: 'l' })
    await one.append('l', ['a'])
    const before = one.sim.broker.machine.appliedIndex
    expect(await one.readAll({ ledger: 'l' })).toEqual(['1:a'])
    await one.unary('Status', { ledger: 'l' })
    await one.unary('ListLedgers', {})
    expect(one.sim.broker.log.status.lastIndex).toBe(before)
  })

  test('a reader that follows waits for more, up to its last index', async () => {
    const one = await Case.start()
    await one.unary('CreateLedger', { name: 'l' })
    const reading = one.read({ ledger: 'l', follow: true, toIndex: 4 })
    await one.append('l', ['a', 'b'])
    await one.sim.run(20)
    expect(reading.texts).toEqual(['1:a', '2:b'])
    await one.append('l', ['c', 'd', 'e'])
    await one.sim.finish(reading.done)
    expect(reading.texts).toEqual(['1:a', '2:b', '3:c', '4:d'])
  })

  test('a reader that follows from a time to come gets nothing from before it', async () => {
    const one = await Case.start()
    await one.unary('CreateLedger', { name: 'l' })
    const fromTimeMs = (await one.append('l', ['a'])).appendedAtMs + 1_000
    const reading = one.read({ ledger: 'l', follow: true, fromTimeMs, toIndex: 3 })
    await one.sim.run(50)
    await one.append('l', ['b'])
    await one.sim.run(1_000)
    await one.append('l', ['c'])
    await one.sim.finish(reading.done)
    expect(reading.texts).toEqual(['3:c'])
  })

  test('a reader whose client goes ends', async () => {
    const one = await Case.start()
    await one.unary('CreateLedger', { name: 'l' })
    const reading = one.read({ ledger: 'l', follow: true })
    await one.sim.run(50)
    reading.end()
    await one.sim.finish(reading.done)
    expect(reading.texts).toEqual([])
  })

  test('a reader that waits learns that its ledger was deleted, or that what it wants is gone', async () => {
    const one = await Case.start()
    await one.unary('CreateLedger', { name: 'l' })
    const waiting = one.read({ ledger: 'l', follow: true })
    await one.sim.run(50)
    await one.unary('DeleteLedger', { name: 'l' })
    expect(await codeOf(waiting.done)).toBe('LEDGER_NOT_FOUND')
    await one.unary('CreateLedger', { name: 'l' })
    await one.append('l', ['a', 'b', 'c'])
    await one.unary('Trim', { ledger: 'l', firstIndex: 3 })
    expect(await codeOf(one.readAll({ ledger: 'l', fromIndex: 2 }))).toBe('INDEX_OUT_OF_RANGE')
    expect(await one.readAll({ ledger: 'l' })).toEqual(['3:c'])
  })
})

describe('changing', () => {
  test('what a ledger is asked to keep is what its status says', async () => {
    const one = await Case.start()
    const retention = { entriesMax: 5, bytesMax: 100, ageMsMax: 1_000, whenFull: 1 }
    await one.unary('CreateLedger', { name: 'l', retention })
    await one.append('l', numbered(7))
    expect(await one.unary('Status', { ledger: 'l' })).toMatchObject({
      firstIndex: 3,
      lastIndex: 7,
      entries: 5,
      retention,
      leaderId: 1,
    })
  })

  test('a member whose disk is nearly full takes no entries and still reads', async () => {
    const one = await Case.start()
    await one.unary('CreateLedger', { name: 'l' })
    await one.append('l', ['a'])
    Object.defineProperty(one.sim.broker.diskGuard, 'low', { get: () => true })
    expect(await codeOf(one.append('l', ['b']))).toBe('DISK_FULL')
    expect(await one.readAll({ ledger: 'l' })).toEqual(['1:a'])
  })

  test('ledgers take half of the retention size: then appends are refused until some of it is trimmed', async () => {
    const one = await Case.start({ retention: { hours: 72, bytes: 100_000, awayBytes: 0 } })
    await one.unary('CreateLedger', { name: 'l' })
    const entry = 'x'.repeat(10_000)
    for (let n = 0; n < 4; n++) await one.append('l', [entry])
    expect(await codeOf(one.append('l', [entry]))).toBe('LIMIT_REACHED')
    expect(await one.unary('Status', { ledger: 'l' })).toMatchObject({ firstIndex: 1, lastIndex: 4 })
    await one.unary('Trim', { ledger: 'l', firstIndex: 5 })
    await one.append('l', [entry])
  })

  test('an append that took the last room and is repeated with its key is answered like the first time', async () => {
    const one = await Case.start({ retention: { hours: 72, bytes: 100_000, awayBytes: 0 } })
    await one.unary('CreateLedger', { name: 'l' })
    const entries = [Buffer.alloc(40_000)]
    const first = { ledger: 'l', entries, idempotencyKey: 'first' }
    expect(await one.unary('Append', first)).toMatchObject({ firstIndex: 1, repeated: false })
    expect(await codeOf(one.unary('Append', { ...first, idempotencyKey: 'other' }))).toBe('LIMIT_REACHED')
    expect(await one.unary('Append', first)).toMatchObject({ firstIndex: 1, repeated: true })
    expect(one.sim.broker.repeats.counts.ledger).toBe(1)
    expect(one.sim.ledgers.ledger('l')?.entries).toBe(1)
  })

  test('entries that are over go by themselves, without a client', async () => {
    const one = await Case.start()
    const { ledgers } = one.sim
    await one.unary('CreateLedger', { name: 'l', retention: { ageMsMax: 3_000 } })
    await one.append('l', ['a'])
    await one.sim.run(2_500)
    expect(ledgers.ledger('l')?.entries).toBe(1)
    await one.sim.run(3_000)
    expect(ledgers.ledger('l')?.entries).toBe(0)
  })
})

test('a read that continues after an entry of another history is refused', async () => {
  const one = await Case.start()
  await one.unary('CreateLedger', { name: 'l' })
  const { appendedAtMs } = await one.append('l', ['a', 'b'])
  await one.sim.run(100)
  await one.append('l', ['c'])
  const after = (index: number, previousAppendedAtMs: number, stale = false) =>
    one.readAll({ ledger: 'l', fromIndex: index + 1, previousAppendedAtMs, stale })
  expect(await after(2, appendedAtMs)).toEqual(['3:c'])
  for (const index of [2, 3, 4]) await expect(after(index, appendedAtMs + 1)).rejects.toThrow(/failed over/)
  // A member that lags proves nothing.
  expect(await after(4, appendedAtMs, true)).toEqual([])
  await one.unary('Trim', { ledger: 'l', firstIndex: 3 })
  expect(await after(2, appendedAtMs)).toEqual(['3:c'])
})

test('a read that starts at a time checks no previous entry, even if it also has an index', async () => {
  const one = await Case.start()
  await one.unary('CreateLedger', { name: 'l' })
  await one.append('l', ['a'])
  const request = { ledger: 'l', fromIndex: 9, fromTimeMs: 0, previousAppendedAtMs: 1, stale: true }
  expect(await one.readAll(request)).toEqual(['1:a'])
})

test('a stale read that waits for its previous entry checks it on arrival', async () => {
  const one = await Case.start()
  await one.unary('CreateLedger', { name: 'l' })
  const reading = one.read({ ledger: 'l', fromIndex: 2, previousAppendedAtMs: 1, stale: true, follow: true })
  await one.sim.run(100)
  await one.append('l', ['a', 'b'])
  expect(reading.texts).toEqual([])
  await expect(one.sim.finish(reading.done)).rejects.toThrow(/failed over/)
})
