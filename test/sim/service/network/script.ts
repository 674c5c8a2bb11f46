/** The delays that the product promises for a bad link, checked by a fixed script. */
import { assert } from '../../../../src/base/assert.ts'
import type { Cluster } from '../member/cluster.ts'
import { BOTH_WAYS, NetworkRun, PROBE_MS } from './network.ts'
import { SENT_BYTES_PER_SECOND } from './producers.ts'

/** Sends resume, a client leaves its bad link, and a member behind one stops being ready. jepsen-like/README.md has the same bound for sends. */
const RESUME_MS_MAX = 5_000
/** Less than a repaired link takes to count as sound, plus an election. */
const BACK_TO_BACK_MS_MAX = 4_000
/** "The probation ends within a minute of the repair" (docs/operating/runbook.md). */
const PROBATION_MS_MAX = 60_000
const BLACK_HOLE = { segmentBytesMax: 512 }
const STRIKES = [
  ['blackHole', 'atLeader', BLACK_HOLE],
  ['blackHole', 'atFollower', BLACK_HOLE],
  ['heavyLoss', 'atLeader', { lossChance: 0.5 }],
  ['trickle', 'atLeader', { bytesPerSecond: SENT_BYTES_PER_SECOND * 0.2 }],
  ['stalledConnection', 'atLeader', undefined],
] as const

export async function runNetworkScript(cluster: Cluster): Promise<void> {
  const run = new NetworkRun(cluster)
  const within = (ms: number, msMax: number, property: string): void => assert(ms <= msMax, property, { ms })
  const episode = async (name: string, act: () => Promise<void>): Promise<void> =>
    within(await run.episode(name, act), PROBATION_MS_MAX, `the group recovers from ${name}`)
  await episode('founding', () => run.found())
  await episode('backToBack', async () =>
    within(await run.backToBack(), BACK_TO_BACK_MS_MAX, 'a repaired link is an alternative at once'),
  )
  for (const [fault, place, defect] of STRIKES) {
    await episode(`${fault} ${place}`, async () => {
      const { pausesMs, probes, isNoticed } = await run.strike(fault, place, BOTH_WAYS, defect)
      within(Math.max(...pausesMs), RESUME_MS_MAX, `sends resume after ${fault} ${place}`)
      assert(pausesMs.length === 2, 'the group has adapted after the first phase', { fault, place })
      const readiness = probes.slice(probes.length / 2).map(({ isReady }) => (isReady ? 'r' : ' '))
      const readyMs =
        PROBE_MS *
        Math.max(
          ...readiness
            .join('')
            .split(' ')
            .map(({ length }) => length),
        )
      if (isNoticed) within(readyMs, RESUME_MS_MAX, 'a member behind a bad link does not stay ready')
    })
    if (place === 'atLeader')
      await episode(`${fault} atClients`, async () =>
        within(await run.strikeClientPort(defect), RESUME_MS_MAX, `a client leaves a link with ${fault}`),
      )
  }
  await run.drain()
}
