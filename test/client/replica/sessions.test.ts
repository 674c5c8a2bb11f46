import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import type { EnvelopeHead } from '../../../src/client/replica/formats.ts'
import { SessionTable } from '../../../src/client/replica/sessions.ts'

test('through evictions and snapshots, only the first copy of an entry is admitted, and always that of a current proposer', async () => {
  const step = fc.record({
    session: fc.constantFrom('a', 'b', 'c', 'd'),
    lag: fc.nat(3),
    copy: fc.option(fc.nat(), { freq: 2 }),
  })
  await fc.assert(
    fc.property(fc.array(step, { minLength: 20 }), (steps) => {
      const log: EnvelopeHead[] = []
      let table = new SessionTable(undefined, 2)
      for (const { session, lag, copy } of steps) {
        const earlier = table
        table = new SessionTable(table.header(), 2)
        const applied = Math.max(
          0,
          log.length - lag,
          ...log.filter((one) => one.session === session).map((one) => one.applied),
        )
        const repeated = copy === null ? undefined : log[copy % log.length]
        const head = repeated ?? { session, sequence: log.length + 1, applied, snapshot: false }
        const isAdmitted = table.admit(head, log.push(head))
        if (repeated !== undefined || lag === 0) expect(isAdmitted).toBe(repeated === undefined)
        expect(table.header().sessions.length).toBeLessThanOrEqual(2)
        expect([table.canFollow(earlier), earlier.canFollow(table)]).toEqual([true, !isAdmitted])
      }
    }),
  )
})
