import { expect, test } from 'vitest'
import { nodeId } from '../../../src/base/brand.ts'
import { BrokerError } from '../../../src/base/errors.ts'
import { Probation } from '../../../src/dledger/link-health/probation.ts'
import { QuietLogger, settle } from '../../support/simulated/manual-clock.ts'

const KIB = 1024

/** Member 1, whose links the test describes. Member 2 leads. */
function member(voters = [1, 2, 3]) {
  const world = {
    voters,
    leader: 2,
    impaired: new Map<number, number>(),
    recovering: new Set<number>(),
    silent: new Set([1]),
    unconnected: new Set<number>(),
    echoBytesMax: new Map<number, number>(),
    echoes: [] as string[],
  }
  const probation = new Probation({
    ownId: nodeId(1),
    links: {
      tickMs: 250,
      impairmentOf: (peer) =>
        world.impaired.has(peer) ? { inbound: undefined, outbound: world.impaired.get(peer) } : undefined,
      isTimely: (peer) =>
        (!world.impaired.has(peer) || world.recovering.has(peer)) && !world.silent.has(peer),
      isSound: (peer) => !world.impaired.has(peer) && !world.silent.has(peer),
    },
    voters: () => world.voters.map(nodeId),
    leader: () => nodeId(world.leader),
    echo: async (peer, bytes, timeoutMs) => {
      expect(timeoutMs).toBe(1000)
      if (world.unconnected.has(peer)) throw new BrokerError('NO_LEADER', 'not connected')
      world.echoes.push(`${peer}: ${bytes / KIB}`)
      if (bytes > (world.echoBytesMax.get(peer) ?? Infinity)) throw new BrokerError('TIMEOUT', 'late')
    },
    logger: new QuietLogger(),
  })
  const run = async (ticks: number) => {
    for (let tick = 0; tick < ticks; tick++, await settle()) probation.tick()
    return probation.verdicts
  }
  return { world, run, probation }
}

test('a voter is on probation from a trial of the other links until its own link passes the same trial', async () => {
  const { world, run, probation } = member()
  expect(await run(5)).toBeUndefined()
  world.impaired.set(2, 10 * KIB)
  for (let tick = 0; tick < 3; tick++) probation.tick()
  expect(await run(20)).toEqual({ impaired: [2], onProbation: [2] })
  expect(world.echoes.splice(0)).toEqual(['3: 32', '3: 128', '3: 320'])
  world.impaired.clear()
  world.echoBytesMax.set(2, 319 * KIB)
  expect(await run(4)).toEqual({ impaired: [], onProbation: [2] })
  expect(world.echoes).toEqual(['2: 32', '2: 128', '2: 320'])
  world.echoBytesMax.clear()
  expect(await run(2)).toBeUndefined()
})

test('a recovering link is tried as an alternative, and is not blamed itself', async () => {
  const { world, run } = member()
  world.impaired.set(2, 0).set(3, 0)
  world.recovering.add(2).add(3)
  expect(await run(5)).toMatchObject({ onProbation: [] })
  world.recovering.delete(2)
  expect(await run(2)).toMatchObject({ onProbation: [2] })
})

test('in a uniformly slow group, trials stop early and become rare, until a link gets much worse', async () => {
  const { world, run } = member()
  world.impaired.set(2, 4 * KIB)
  world.echoBytesMax.set(3, 100 * KIB)
  expect(await run(400)).toEqual({ impaired: [2], onProbation: [] })
  expect(world.echoes).toHaveLength(2 * 9)
  world.impaired.set(2, 0)
  expect(await run(2)).toMatchObject({ onProbation: [2] })
})

test('a trial that finds no connection is soon repeated, however often that happens', async () => {
  const { world, run } = member()
  world.impaired.set(2, 0)
  world.unconnected.add(3)
  expect(await run(40)).toMatchObject({ onProbation: [] })
  world.unconnected.clear()
  expect(await run(4)).toMatchObject({ onProbation: [2] })
})

test('a probation needs a majority of sound links, and is suspended without one', async () => {
  const { world, run } = member([1, 2, 3, 4])
  world.impaired.set(2, 0)
  world.silent.add(4)
  expect(await run(5)).toMatchObject({ onProbation: [] })
  expect(world.echoes).toEqual([])
  world.silent.delete(4)
  expect(await run(2)).toMatchObject({ onProbation: [2] })
  world.silent.add(3)
  expect(await run(1)).toMatchObject({ onProbation: [] })
})

test.each([[[1, 3, 4]], [[2, 3, 4]]])('only voters judge, and only voters are judged: %j', async (voters) => {
  const { world, run } = member()
  world.impaired.set(2, 0)
  await run(2)
  world.voters = voters
  expect(await run(1)).toBeUndefined()
})

test('at most two leaders are replaced in ten minutes, unless their links are blocked', async () => {
  const { world, run } = member()
  const isDemoted = async (peer: number, bytesPerTick: number, successor = 3) => {
    world.leader = 2
    world.impaired.set(peer, bytesPerTick)
    const verdicts = await run(2)
    world.leader = successor
    world.impaired.clear()
    expect(await run(4)).toBeUndefined()
    return verdicts?.onProbation.length === 1
  }
  expect(await isDemoted(2, 4 * KIB, 2)).toBe(true)
  for (const peer of [3, 3, 2, 2, 3]) expect(await isDemoted(peer, 4 * KIB)).toBe(true)
  expect(await isDemoted(2, 4 * KIB)).toBe(false)
  expect(await isDemoted(2, 200)).toBe(true)
  await run(2667)
  expect(await isDemoted(2, 4 * KIB)).toBe(true)
})
