/**
 * Measures how long sends go unacknowledged when the leader becomes unreachable. Each round drops all of the leader's
 * packets, without a TCP reset, under load through the other two members. As with real clients, a send has at most
 * three attempts. Runs in the clients' namespace (place.ts).
 */
import { Group } from '../harness/group.ts'
import { sleep } from '../harness/wait.ts'
import type { LoadResult } from '../bench/load/load-result.ts'
import { median, printTable } from '../bench/support/report.ts'
import { runLoad } from '../bench/load/run-load.ts'
import { enterRun } from './place.ts'
import { hostOf, runScript } from './scripts.ts'

const TOPIC = 'silent'
const SENDS_PER_SECOND = 500
const ATTEMPTS = 3
const SECONDS = 4
const WARM_SECONDS = 1
/** The leader is isolated at a random time between one and two times this long into the measurement. */
const CUT_AFTER_MS = 600

const { members, nodesFile, folder, options } = enterRun(process.argv.slice(2))
if (members === undefined) throw new Error('a silent leader needs network namespaces')
const cluster = await Group.start({ places: members, folder })
await cluster.createTopic(TOPIC)
const runs: LoadResult[] = []
for (let round = 1; round <= options.rounds; round += 1) {
  const run = await silenceOnce(cluster)
  runs.push(run)
  console.log(
    `round ${round}: ${run.longestGapMs} ms without an accepted send, ${run.failed} failed, ${run.retried} retried${run.lastError === '' ? '' : `, last: ${run.lastError}`}`,
  )
}
await cluster.close()
printResults(runs)
process.exit(0)

async function silenceOnce(of: Group): Promise<LoadResult> {
  const leader = await of.healthy()
  const others = of.members.filter((member) => member !== leader)
  let cut: Promise<string> | undefined
  const plan = {
    addresses: others.map((member) => member.endpoint),
    topic: TOPIC,
    seconds: SECONDS,
    warmSeconds: WARM_SECONDS,
    ratePerSecond: SENDS_PER_SECOND,
    attempts: ATTEMPTS,
  }
  const { load } = await runLoad(plan, [], () => {
    cut = sleep(CUT_AFTER_MS * (1 + Math.random())).then(() =>
      runScript(nodesFile, 'isolate', hostOf(leader)),
    )
  })
  await cut
  await runScript(nodesFile, 'heal')
  return load
}

function printResults(of: readonly LoadResult[]): void {
  const gaps = of.map((run) => run.longestGapMs)
  const sum = (what: (run: LoadResult) => number): number => of.reduce((total, run) => total + what(run), 0)
  const cells = [
    of.length,
    median(gaps),
    Math.max(...gaps),
    sum((r) => r.calls),
    sum((r) => r.retried),
    sum((r) => r.failed),
  ]
  printTable(['rounds', 'gap p50 ms', 'gap max ms', 'accepted', 'retried', 'failed'], [cells.map(String)])
}
