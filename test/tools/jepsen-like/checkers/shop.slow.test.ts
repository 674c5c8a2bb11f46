import { expect, test } from 'vitest'
import { Shop } from '../../../../jepsen-like/checkers/shop.ts'

test('what is paid, shipped and booked balances, however often each is told', () => {
  const shop = new Shop()
  expect(shop.decide('a:10', true)).toBe(true)
  expect(shop.decide('a:10', false)).toBe(true)
  expect(shop.decide('b:5', false)).toBe(false)
  expect(shop.open).toBe(1)
  for (let n = 0; n < 2; n++) {
    shop.ship('a:10')
    shop.book('a:10')
  }
  expect(shop.open).toBe(0)
  expect(shop.balance()).toEqual({
    orders: 2,
    paid: 1,
    shipped: 1,
    booked: 1,
    income: 10,
    revenue: 10,
    lost: [],
    fromNowhere: [],
  })
})

test('an order that was paid and not booked is lost, and one that was shipped and not paid came from nowhere', () => {
  const shop = new Shop()
  shop.decide('a:10', true)
  shop.ship('a:10')
  shop.decide('b:5', false)
  shop.ship('b:5')
  expect(shop.balance()).toMatchObject({ lost: ['a:10'], fromNowhere: ['b:5'], income: 10, revenue: 0 })
})
