import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { NumberMap } from '../../../src/base/memory/number-map.ts'

/** Few keys and some that share their home, so that runs of slots grow, wrap around and close again. */
const keys = fc.oneof(
  fc.nat(40),
  fc.nat(8).map((n) => n * 2 ** 32 + 3),
  fc.maxSafeNat(),
)
const steps = fc.array(fc.record({ key: keys, takes: fc.boolean() }), { maxLength: 300 })

test('holds what a Map holds, whatever comes and goes', async () => {
  await fc.assert(
    fc.property(steps, (program) => {
      const [map, model] = [new NumberMap<number, string>(), new Map<number, string>()]
      for (const [n, { key, takes }] of program.entries()) {
        if (takes) {
          expect(map.take(key)).toBe(model.get(key))
          model.delete(key)
        } else {
          map.set(key, `value ${n}`)
          model.set(key, `value ${n}`)
        }
        expect([map.size, map.has(key), map.get(key)]).toEqual([model.size, !takes, model.get(key)])
      }
      expect(new Set(map.keys())).toEqual(new Set(model.keys()))
      expect(new Set(map.values())).toEqual(new Set(model.values()))
      for (const [key, value] of model) expect(map.get(key)).toBe(value)
    }),
  )
})
