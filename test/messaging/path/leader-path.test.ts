import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { BrokerError } from '../../../src/base/errors.ts'
import { RELEASE } from '../../../src/messaging/consume/claim-reports.ts'
import { CALL_BATCH_BYTES_MAX, LeaderPath } from '../../../src/messaging/path/leader-path.ts'
import { SEND } from '../../../src/messaging/send/send.ts'
import { Admission } from '../../../src/routing/admission.ts'
import { ChangeSignal } from '../../../src/routing/change-signal.ts'
import { Deadline } from '../../../src/routing/deadline.ts'
import { SMALL_CALL_BYTES_MAX } from '../../../src/rpc/limits/byte-budget.ts'
import { ManualClock, settle } from '../../support/simulated/manual-clock.ts'

const LOST = new BrokerError('NO_LEADER', 'lost', { outcome: 'unknown' })
const DEPOSED = new BrokerError('NOT_LEADER', 'deposed')

/** A path to a leader on another member. The test ends each attempt. */
class World {
  clock = new ManualClock()
  admission = new Admission(1_000, Number.POSITIVE_INFINITY)
  place = 'elsewhere'
  changes = new ChangeSignal()
  schedule = (run) => queueMicrotask(run)
  rounds = []
  /** The attempts on this member, while it leads. */
  local = []
  /** By request: the reply, or the code and outcome of the error. */
  answers = {}
  lost = []
  path = new LeaderPath({
    schedule: (run) => this.schedule(run),
    leader: {
      run: (_, request) => new Promise((resolve, reject) => this.local.push({ request, resolve, reject })),
    },
    group: 'a',
    clock: this.clock,
    leadership: { leaderPlace: () => this.place, leaderChange: (signal) => this.changes.next(signal) },
    forwarding: { forward: (_, attempts) => this.rounds.push(attempts) },
  })

  get forwarded() {
    return this.rounds.map((attempts) => attempts.map(({ call }) => call.request).join(''))
  }

  call(request, { dueMs = 3_000, kind = 'batched', ...more } = {}) {
    const deadline = new Deadline(this.clock, this.clock.mono() + dueMs, undefined, 'lazy')
    const limits = { deadline, admission: this.admission, count: 1, bytes: 1, reserveMs: 0 }
    const onLost = (result, group) => this.lost.push([request, result, group])
    void this.path
      .call({
        operation: { name: 'test', kind },
        client: { clientId: 'client' },
        request,
        encode: (result) => `<${result}>`,
        onLost,
        ...limits,
        ...more,
      })
      .catch(({ code, outcome }) => `${code} ${outcome}`)
      .then((answer) => {
        this.answers[request] = answer
        return deadline.close()
      })
  }

  /** Ends the attempts of a round, and lets the pause before a retry pass. */
  async end(round, ...results) {
    await settle()
    for (const [i, result] of results.entries()) {
      if (result instanceof Error) this.rounds[round][i].fail(result)
      else this.rounds[round][i].complete(result)
    }
    await this.pass(100)
  }

  async pass(ms) {
    await settle()
    this.clock.advance(ms)
    await settle()
  }
}

describe('calls that start together', () => {
  test('share one forwarded call, unless they travel alone, and only those without a result are retried', async () => {
    const at = new World()
    at.call('s', { kind: 'single' })
    for (const request of 'abc') at.call(request)
    await at.end(1, 1, DEPOSED, new BrokerError('TOPIC_NOT_FOUND', 'no'))
    expect(at.answers).toEqual({ a: '<1>', c: 'TOPIC_NOT_FOUND none' })
    expect(at.forwarded).toEqual(['s', 'abc', 'b'])
    expect(at.admission.count).toBe(2)
  })

  test('are those of a whole turn, and a call that travels alone does not overtake them', async () => {
    const at = new World()
    const turnEnds = []
    at.schedule = (run) => turnEnds.push(run)
    for (const request of 'ab') {
      at.call(request, { orderKey: request, client: { clientId: request } })
      await settle()
    }
    at.call('p', { kind: 'poll' })
    expect([at.forwarded, turnEnds.length]).toEqual([[], 1])
    turnEnds[0]()
    at.call('c')
    at.call('s', { kind: 'single' })
    expect(at.forwarded).toEqual(['p', 'ab', 'c', 's'])
  })

  test("are cut between clients, not within one client's ordered calls", async () => {
    const at = new World()
    for (const request of 'abbcbd')
      at.call(request, { orderKey: request, client: { clientId: request }, bytes: SMALL_CALL_BYTES_MAX / 4 })
    await settle()
    expect(at.forwarded).toEqual(['a', 'bbb', 'cd'])
  })

  test('form a new batch after 256 calls, and after a large one', async () => {
    const at = new World()
    for (let i = 0; i < 258; i++) at.call('a', { orderKey: `${i}` })
    at.call('b', { orderKey: 'b', bytes: CALL_BATCH_BYTES_MAX - 2 })
    at.call('c', { orderKey: 'c' })
    await settle()
    expect(at.forwarded).toEqual(['a'.repeat(256), 'aab', 'c'])
  })

  test('do not wait for the answer to a send, which the leader may be pacing', async () => {
    const at = new World()
    at.call('s', { operation: SEND })
    for (const request of 'ab') at.call(request)
    at.call('t', { operation: SEND })
    await settle()
    expect(at.forwarded).toEqual(['st', 'ab'])
  })

  test('stay small calls, which a leader admits when it refuses large ones', async () => {
    const at = new World()
    at.call('a')
    at.call('L', { bytes: 2 * SMALL_CALL_BYTES_MAX })
    for (const request of 'bcdef') at.call(request, { bytes: SMALL_CALL_BYTES_MAX / 4 })
    await settle()
    expect(at.forwarded).toEqual(['a', 'L', 'bc', 'de', 'f'])
  })

  test('each end at their own deadline, and the others are not forwarded again', async () => {
    const at = new World()
    for (const [request, dueMs] of Object.entries({ a: 2_000, b: 1_000, c: 3_000 }))
      at.call(request, { dueMs })
    await at.pass(999)
    expect(at.answers).toEqual({})
    expect(at.rounds[0].map((attempt) => attempt.remainingMs())).toEqual([1_001, 1, 2_001])
    await at.pass(11)
    expect(at.answers).toEqual({ b: 'TIMEOUT unknown' })
    await at.pass(1_000)
    expect(at.admission.count).toBe(3)
    await at.end(0, 1, DEPOSED, 3)
    expect(at.answers).toEqual({ a: 'TIMEOUT unknown', b: 'TIMEOUT unknown', c: '<3>' })
    expect(at.lost).toEqual([
      ['a', 1, 'a'],
      ['b', undefined, 'a'],
    ])
    expect([at.forwarded, at.admission.count]).toEqual([['abc'], 0])
  })

  test('each have the outcome of their own attempts', async () => {
    const at = new World()
    for (const request of 'ab') at.call(request)
    await settle()
    at.place = 'nobody'
    await at.end(0, LOST, DEPOSED)
    await at.pass(3_000)
    expect(at.answers).toEqual({ a: 'NO_LEADER unknown', b: 'NO_LEADER none' })
    expect(at.lost).toEqual([['a', undefined, 'a']])
  })

  test('leave for another broker group one by one', async () => {
    const at = new World()
    for (const request of 'ab') at.call(request, { givesUp: (mayHaveWorked) => !mayHaveWorked })
    at.call('c')
    await at.end(0, LOST, DEPOSED, DEPOSED)
    expect([at.answers, at.forwarded]).toEqual([{ b: 'NO_LEADER none' }, ['abc', 'ac']])
  })
})

test.each([
  ['DISK_FULL', {}, 'DISK_FULL unknown'],
  ['TOPIC_NOT_FOUND', {}, 'TOPIC_NOT_FOUND none'],
  ['BUSY', {}, undefined],
  ['BUSY', { orderKey: 'k' }, 'BUSY unknown'],
])('after a lost reply, %s for a call with %j is answered with %s', async (code, options, answer) => {
  const at = new World()
  at.call('a', options)
  await at.end(0, LOST)
  await at.end(1, new BrokerError(code, 'no'))
  expect([at.answers.a, at.rounds.length]).toEqual([answer, answer === undefined ? 3 : 2])
})

describe('an order key', () => {
  test('holds later calls through a retry, and no other key', async () => {
    const at = new World()
    at.call('a', { orderKey: 'k' })
    await settle()
    for (const request of 'bc') at.call(request, { orderKey: 'k' })
    at.call('x', { orderKey: 'other' })
    await at.end(0, LOST)
    expect(at.forwarded).toEqual(['a', 'x', 'a'])
    await at.end(2, 1)
    expect(at.forwarded).toEqual(['a', 'x', 'a', 'bc'])
  })

  test("is not held by another client's slow call", async () => {
    const at = new World()
    at.call('a', { orderKey: 'k' })
    at.call('x', { orderKey: 'other', client: { clientId: 'slow' } })
    await at.end(0, 1)
    at.call('b', { orderKey: 'k' })
    await settle()
    expect(at.forwarded).toEqual(['ax', 'b'])
  })

  test('refuses a call that has expired behind it, without an attempt', async () => {
    const at = new World()
    at.call('a', { orderKey: 'k' })
    await settle()
    at.call('b', { orderKey: 'k', dueMs: 500 })
    at.call('c', { orderKey: 'k' })
    await at.pass(500)
    await at.end(0, 1)
    expect([at.answers.b, at.forwarded]).toEqual(['BUSY none', ['a', 'c']])
  })
})

describe('an order key on the leader', () => {
  const ordered = {
    orderKey: 'k',
    operation: { name: 'test', kind: 'batched', isPrompt: (request) => request !== 'S' },
  }
  const started = (at) => at.local.map(({ request }) => request).join('')
  async function leaderWith(requests, more = {}) {
    const at = new World()
    at.place = 'here'
    for (const request of requests) {
      at.call(request, { ...ordered, ...more })
      await settle()
    }
    return at
  }

  test('does not wait for a commit, except around a call that proposes late', async () => {
    const at = await leaderWith('abSc')
    expect(started(at)).toBe('ab')
    for (const { resolve } of at.local) resolve(1)
    await settle()
    at.call('d', ordered)
    await settle()
    expect(started(at)).toBe('abSc')
  })

  test('retries in order at the next leader, in whatever order the attempts fail', async () => {
    const at = await leaderWith('abc')
    at.local[2].reject(DEPOSED)
    await at.pass(100)
    at.call('d', ordered)
    await settle()
    at.place = 'elsewhere'
    for (const n of [0, 1]) at.local[n].reject(LOST)
    await at.end(0, 1, 2, 3, 4)
    expect([started(at), at.forwarded, at.admission.count]).toEqual(['abc', ['abcd'], 0])
  })

  test('is not overtaken at the next leader', async () => {
    const at = await leaderWith('a')
    at.place = 'elsewhere'
    at.call('b', ordered)
    await settle()
    expect(at.forwarded).toEqual([])
  })

  test('pauses between its attempts', async () => {
    const at = await leaderWith('a')
    for (const n of [0, 1]) {
      at.local[n].reject(DEPOSED)
      await settle()
    }
    expect(started(at)).toBe('aa')
  })

  test('does not deny a call that may have worked and then expires in its lane', async () => {
    const at = await leaderWith('a', { dueMs: 500 })
    at.call('b', ordered)
    await settle()
    at.local[0].reject(LOST)
    await at.pass(600)
    at.local[1].resolve(1)
    await settle()
    expect(at.answers).toEqual({ a: 'TIMEOUT unknown', b: '<1>' })
  })
})

test('a release waits for a broker group that is unavailable, and a client does not', async () => {
  const at = new World()
  at.place = 'never'
  at.call('r', { operation: RELEASE })
  at.call('c')
  await at.pass(1_000)
  at.place = 'elsewhere'
  await at.pass(500)
  expect([at.answers, at.forwarded]).toEqual([{ c: 'NO_LEADER none' }, ['r']])
})

test('a full member refuses a call, and a closed one ends all calls', async () => {
  const at = new World()
  at.call('a', { count: 999 })
  at.call('b', { count: 2 })
  await settle()
  at.path.close()
  at.call('c')
  await settle()
  expect(at.answers).toEqual({ a: 'CLOSED unknown', b: 'BUSY none', c: 'CLOSED none' })
})

test('whatever the leader does, every call is answered, none that may have worked is denied, and nothing stays admitted', async () => {
  const step = fc.oneof(
    fc.record({ dueMs: fc.constantFrom(50, 400, 3_000), orderKey: fc.constantFrom('j', 'k', undefined) }),
    fc.record({
      pick: fc.nat(),
      result: fc.constantFrom('done', LOST, DEPOSED, new BrokerError('BUSY', 'full')),
    }),
    fc.record({
      ms: fc.constantFrom(0, 30, 500),
      place: fc.constantFrom('elsewhere', 'elsewhere', 'nobody'),
    }),
  )
  const property = fc.property(fc.array(step, { maxLength: 40, size: 'max' }), async (steps) => {
    const at = new World()
    const mayHaveWorked = new Set()
    const running = () => [...new Set(at.rounds.flat())].filter(({ isRunning }) => isRunning)
    const end = (attempt, result) => {
      if (result.outcome !== 'none') mayHaveWorked.add(attempt.call.request)
      if (result === 'done') attempt.complete(result)
      else attempt.fail(result)
    }
    let calls = 0
    for (const one of steps) {
      if ('dueMs' in one) at.call(calls++, one)
      else if ('ms' in one) {
        at.place = one.place
        at.changes.notify()
        await at.pass(one.ms)
      } else if (running().length > 0) end(running()[one.pick % running().length], one.result)
    }
    await at.pass(3_100)
    for (const attempt of running()) end(attempt, 'done')
    expect(Object.keys(at.answers)).toHaveLength(calls)
    for (const request of mayHaveWorked) expect(at.answers[request]).toMatch(/<done>|unknown/)
    expect([at.admission.count, at.admission.bytes]).toEqual([0, 0])
  })
  await fc.assert(property, { seed: 7, numRuns: 200 })
})
