/** When `DeliveryLimits` wakes its askers, sets timers and counts the held messages. */
import { expect, test } from 'vitest'
import { DeliveryLimits } from '../../../src/broker/delivery/delivery-limits.ts'
import type { GroupView } from '../../../src/broker/machine/view.ts'
import { ManualClock } from '../../support/simulated/manual-clock.ts'

function limited(policy: Partial<GroupView['policy']>) {
  const clock = new ManualClock()
  const group = { id: 1, inFlight: 10_000, policy } as GroupView
  const held = { count: 0, rowCount: 10_000, reads: 0 }
  const view = {
    groupById: () => group,
    heldByGroup: () => {
      held.reads++
      return held
    },
  }
  const limits = new DeliveryLimits({ view, clock, now: () => clock.wall() })
  const woken: string[] = []
  /** An asker that takes one message when it is woken. */
  const askerOf = (key: string) => {
    const asker = {
      key,
      wake: () => {
        woken.push(key)
        if (limits.roomFor(group, asker, 1) > 0) limits.reserve(group, 1, key).end(1)
      },
    }
    return asker
  }
  return { clock, group, held, limits, woken, askerOf }
}

test('an asker that has left is not woken, and the last one leaves no timer', () => {
  const { clock, group, limits, woken, askerOf } = limited({ deliveryRateMax: 1 })
  const [a, b, c] = ['a', 'b', 'c'].map(askerOf)
  for (const asker of [a, b, c]) expect(limits.roomFor(group, asker, 1)).toBe(0)
  limits.leave(group.id, a)
  clock.advance(1_000)
  expect([woken, clock.timers]).toEqual([['b'], 1])
  limits.leave(group.id, c)
  expect(clock.timers).toBe(0)
})

test('each token wakes one asker', () => {
  const { clock, group, limits, woken, askerOf } = limited({ deliveryRateMax: 1 })
  for (const key of ['a', 'b', 'c']) limits.roomFor(group, askerOf(key), 1)
  clock.advance(1_000)
  expect(woken).toEqual(['a'])
  clock.advance(2_000)
  expect(woken).toEqual(['a', 'b', 'c'])
})

test('while a reservation occupies the bucket, an asker waits for its end without a timer', () => {
  const { clock, group, limits, woken, askerOf } = limited({ deliveryRateMax: 1 })
  clock.advance(1_000)
  const reservation = limits.reserve(group, limits.roomFor(group, { key: 'a' }, 1), 'a')
  expect([reservation.count, limits.roomFor(group, askerOf('b'), 1), clock.timers]).toEqual([1, 0, 0])
  reservation.end(0)
  clock.advance(0)
  expect(woken).toEqual(['b'])
})

test('the removal of the limit wakes an asker once, although a reservation ends later', () => {
  const policy = { deliveryRateMax: 1 }
  const { clock, group, limits, woken, askerOf } = limited(policy)
  clock.advance(1_000)
  const reservation = limits.reserve(group, limits.roomFor(group, { key: 'a' }, 1), 'a')
  limits.roomFor(group, askerOf('b'), 1)
  policy.deliveryRateMax = 0
  limits.catalogChanged()
  expect(woken).toEqual(['b'])
  reservation.end(1)
  clock.advance(1_000)
  expect(woken).toEqual(['b'])
})

test('a long count of the held messages postpones the next one, which then wakes the asker', () => {
  const { clock, group, held, limits, woken, askerOf } = limited({ inFlightMax: 5 })
  held.count = 5
  expect(limits.roomFor(group, askerOf('a'), 1)).toBe(0)
  held.count = 4
  limits.claimsChanged()
  expect([held.reads, woken]).toEqual([1, []])
  clock.advance(100)
  expect([held.reads, woken]).toEqual([2, ['a']])
})
