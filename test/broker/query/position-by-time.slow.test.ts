import { expect, test } from 'vitest'
import { type LogPosition, logPosition } from '../../../src/base/brand.ts'
import { timesOf } from '../../../src/broker/machine/codec/entry-codec.ts'
import { positionByTime } from '../../../src/broker/query/position-by-time.ts'
import { SimBroker } from '../../support/simulated/sim-broker.ts'

test('behind the position of a time stand all entries from that time on, and no others', async () => {
  const sim = await SimBroker.start()
  await sim.finish(sim.admin.createTopic('t', 0, 1))
  for (let n = 0; n < 20; n++) await sim.send('t', ['x'.repeat(5 * n)])
  const bodies = (position: LogPosition) => sim.broker.log.retained.bodiesFrom(position)
  const stampsFrom = async (position: LogPosition): Promise<number[]> => {
    const stamps: (number | undefined)[] = []
    for await (const body of bodies(position)) stamps.push(timesOf(body)?.stampMs)
    return stamps.filter((stamp) => stamp !== undefined)
  }
  const all = await stampsFrom(logPosition(0))
  expect(new Set(all).size).toBeGreaterThanOrEqual(20)
  for (const timeMs of all.flatMap((stamp) => [stamp, stamp + 1])) {
    const position = await positionByTime(bodies, logPosition(0), timeMs)
    expect(await stampsFrom(position)).toEqual(all.filter((stamp) => stamp >= timeMs))
  }
})
