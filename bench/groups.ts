/** The CPU time of a send that enters through another broker group, against one that enters through a follower. */
import { join } from 'node:path'
import type { Group } from '../harness/group.ts'
import { groupName, JoinedGroups } from '../harness/joined-groups.ts'
import { withOptions } from './options.ts'
import { median, printFigures, printTable, short, sum } from './report.ts'
import { interleave, ratiosOf, spreadOf } from './rounds.ts'
import { type Measured, runLoad } from './run-load.ts'

const MEMBERS = 3
const TOPIC = 'bench'

await withOptions({ seconds: 3, rounds: 7 }, async ({ folder, rounds, seconds, warm }) => {
  const cluster = await JoinedGroups.start({
    group: (index) => ({ count: MEMBERS, folder: join(folder, groupName(index)) }),
  })
  const [owner, other] = [cluster.group(0), cluster.group(1)]
  await cluster.member(0).admin.call('CreateTopic', { name: TOPIC, brokerGroups: [groupName(0)] })
  // A path is charged with all members of the groups that it touches.
  const paths = [
    { name: 'the leader', entry: () => leaderOf(owner), pids: owner.pids },
    { name: 'a follower', entry: () => followerOf(owner), pids: owner.pids },
    { name: 'another group', entry: () => followerOf(other), pids: [...owner.pids, ...other.pids] },
  ]
  const runs = await interleave(paths, rounds, async ({ entry, pids }) =>
    runLoad({ addresses: [await entry()], topic: TOPIC, seconds, warmSeconds: warm }, pids),
  )
  await cluster.close()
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
  printFigures({ 'failed sends': sum(runs.flat().map(({ load }) => load.failed)) })
})

async function leaderOf(group: Group): Promise<string> {
  return (await group.healthy()).endpoint
}

async function followerOf(group: Group): Promise<string> {
  const leader = await leaderOf(group)
  return group.endpoints.find((address) => address !== leader) ?? leader
}
