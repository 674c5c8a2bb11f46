import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { OverdueAccount } from '../../../../src/broker/retention/overdue/overdue-account.ts'
import { planRise } from '../../../../src/broker/retention/overdue/rise-plan.ts'

const ABSENT_SINCE = 100
const share = (key, bytes, progressedAt = ABSENT_SINCE, backlogBytes = bytes) => ({
  holder: { key, topicId: 1, progressedAt },
  key,
  messages: 1,
  bytes,
  backlogBytes,
})
const progressing = (key, bytes) => share(key, bytes, ABSENT_SINCE + 1)

/** The floor is at 800, and ten segments of 80 bytes have expired. Each share is in its own queue. */
function plan(shares, changes = {}) {
  const overdue = new OverdueAccount(
    shares.map((one) => [one]),
    ABSENT_SINCE,
  )
  const log = { floor: 800, byAge: 1_600, byHardLimit: 800, agedBytes: 800, bySize: 800, segmentBytes: 80 }
  const { target, yielding, isExhausted } = planRise({
    ...log,
    spareBytes: 9_000,
    budgetBytes: 500,
    overdue,
    ...changes,
  })
  return [target, [...yielding].sort().join(), isExhausted]
}

const SHORT = { spareBytes: -81 }

test.each([
  ['passes what is half free', [share('a', 400)], {}, [1_600, '', false]],
  ['copies an eighth of the room', [share('a', 150)], { spareBytes: 400 }, [1_600, '', false]],
  ['waits for more than an eighth of the room', [share('a', 151)], { spareBytes: 400 }, [800, '', false]],
  ['waits only up to the hard limit', [share('a', 800)], { byHardLimit: 960 }, [960, '', false]],
  ['waits for more than half', [share('a', 401)], {}, [800, '', false]],
  ['never waits under a hard limit', [share('a', 800)], { byHardLimit: 1_600 }, [1_600, '', false]],
  ['frees only what the disk lacks', [share('a', 800)], SHORT, [960, 'a', false]],
  ['frees no young segment', [share('a', 800)], { spareBytes: -9_000 }, [1_600, 'a', false]],
  ['spares an eighth of a segment', [share('a', 4), share('b', 6), share('c', 7)], SHORT, [960, 'c', false]],
  [
    'adds the copies to what the disk lacks',
    [share('a', 400), progressing('b', 240)],
    SHORT,
    [1_200, 'a', false],
  ],
  [
    'gains an eighth of the copies',
    [share('a', 99), progressing('b', 650)],
    { spareBytes: -1 },
    [1_600, 'a', false],
  ],
  ['copies for a small gain on a short disk', [progressing('a', 700)], SHORT, [1_600, '', true]],
  [
    'takes nothing where that frees nothing',
    [share('a', 50), progressing('b', 750)],
    SHORT,
    [800, 'a', true],
  ],
  [
    'passes all old segments under a hard limit',
    [share('a', 800)],
    { ...SHORT, byHardLimit: 1_600 },
    [1_600, 'a', false],
  ],
  ['spares a backlog within the budget', [share('a', 500)], { bySize: 880 }, [880, '', false]],
  ['counts the young backlog too', [share('a', 401, 0, 501)], { bySize: 880 }, [880, 'a', false]],
  ['lets nobody yield if age frees enough', [share('a', 9, 0, 900)], { bySize: 1_600 }, [1_600, '', false]],
])('a rise %s', (_, shares, changes, expected) => {
  expect(plan(shares, changes)).toEqual(expected)
})

test('only absent holders yield, and only when space is short', async () => {
  const shares = fc.array(fc.tuple(fc.nat(1_000), fc.boolean()), { maxLength: 5 })
  const changes = fc.record({
    spareBytes: fc.constantFrom(9_000, 0, -1, -500),
    bySize: fc.constantFrom(800, 880, 2_000),
    byHardLimit: fc.constantFrom(800, 1_600),
  })
  await fc.assert(
    fc.property(shares, changes, (sizes, change) => {
      const holders = sizes.map(([bytes, isAbsent], at) =>
        isAbsent ? share(`a${at}`, bytes) : progressing('p', bytes),
      )
      const [target, yielding] = plan(holders, change)
      expect(yielding).not.toContain('p')
      if (change.spareBytes >= 0 && change.bySize === 800) expect(yielding).toBe('')
      expect([target % 80, target >= change.bySize, target <= Math.max(1_600, change.bySize)]).toEqual([
        0,
        true,
        true,
      ])
    }),
  )
})

test('a message counts once, and is charged only for a progressing holder', () => {
  const queues = [[share('a', 50), progressing('b', 30), progressing('c', 20)], [progressing('c', 15)]]
  const account = new OverdueAccount(queues, ABSENT_SINCE)
  expect([account.bytes, account.bytesWithout(new Set(['a', 'b']))]).toEqual([65, 35])
  expect([[...account.chargedByTopic], account.slowestIn(1).key, account.slowestIn(2)]).toEqual([
    [[1, 45]],
    'c',
    undefined,
  ])
  expect(account.holdings[1]).toMatchObject({ messages: 2, bytes: 35, backlogBytes: 35, isAbsent: false })
})
