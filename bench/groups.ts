/** The CPU time of a send that enters through another broker group, against one that enters through a follower. */
import { adminOf } from './admin.ts'
import { type Cluster, loopbackPlaces } from './cluster.ts'
import { joinGroups, startGroup } from './joined-groups.ts'
import { withOptions } from './options.ts'
import { median, printAims, printTable, short, sum } from './report.ts'
import { interleave, ratiosOf, spreadOf } from './rounds.ts'
import { type Measured, runLoad } from './run-load.ts'

const MEMBERS = 3
const TOPIC = 'bench'
const RATIO_MAX = 1.2

await withOptions({ seconds: 3, rounds: 7 }, async ({ folder, rounds, seconds, warm }) => {
  const other = await startGroup('other', await loopbackPlaces(MEMBERS), folder)
  const owner = await startGroup('owner', await loopbackPlaces(MEMBERS), folder)
  await joinGroups([other, owner])
  await adminOf(await leaderOf(owner)).createTopicOn(TOPIC, ['owner'])
  // A path is charged with all members of the groups that it touches.
  const paths = [
    { name: 'the leader', entry: () => leaderOf(owner), pids: owner.pids() },
    { name: 'a follower', entry: () => followerOf(owner), pids: owner.pids() },
    { name: 'another group', entry: () => followerOf(other), pids: [...owner.pids(), ...other.pids()] },
  ]
  const runs = await interleave(paths, rounds, async ({ entry, pids }) =>
    runLoad({ addresses: [await entry()], topic: TOPIC, seconds, warmSeconds: warm }, pids),
  )
  await Promise.all([other.close(), owner.close()])
  const cpuOf = (n: number): number[] => (runs[n] ?? []).map((run) => sum(run.cpuMicrosPerMessage))
  const medianOf = (n: number, value: (run: Measured) => number): string =>
    short(median((runs[n] ?? []).map(value)))
  printTable(
    ['1 KiB sends through', 'messages/s', 'p50 ms', 'CPU µs per message', 'relative to a follower'],
    paths.map(({ name }, n) => [
      name,
      medianOf(n, ({ load }) => load.messagesPerSecond),
      medianOf(n, ({ load }) => load.latencyMs.p50),
      short(median(cpuOf(n))),
      spreadOf(ratiosOf(cpuOf(n), cpuOf(1))),
    ]),
  )
  const ratio = median(ratiosOf(cpuOf(2), cpuOf(1)))
  printAims([
    { what: 'CPU through another group, of a follower', value: ratio, rule: 'at most', bound: RATIO_MAX },
    {
      what: 'failed sends',
      value: sum(runs.flat().map(({ load }) => load.failed)),
      rule: 'at most',
      bound: 0,
    },
  ])
})

async function leaderOf(group: Cluster): Promise<string> {
  return (await group.healthy()).clientAddress
}

async function followerOf(group: Cluster): Promise<string> {
  const leader = await leaderOf(group)
  return group.addresses().find((address) => address !== leader) ?? leader
}
