import { expect, test } from 'vitest'
import { priorityTurn } from '../../../src/broker/delivery/queue-order.ts'

test.each([0, 37, 2 ** 40])(
  'of 100 receives from %i on the factor go by priority, and each kind counts its own turns',
  (start) => {
    for (let factor = 0; factor <= 100; factor++) {
      const all = Array.from({ length: 100 }, (_, n) => priorityTurn(start + n, factor))
      expect(all.filter(({ byPriority }) => byPriority)).toHaveLength(factor)
      for (const kind of [true, false]) {
        const turns = all.filter(({ byPriority }) => byPriority === kind).map(({ turn }) => turn)
        expect(turns).toEqual(turns.map((_, n) => (turns[0] ?? 0) + n))
      }
    }
  },
)
