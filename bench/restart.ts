/**
 * A node with 1 GiB of log is killed with `kill -9` and started again: how long until it serves as leader, with
 * everything applied? Once more without the index files of its segments, when it reads and checks all of it. The
 * files are still in the page cache.
 */
import { readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { performance } from 'node:perf_hooks'
import { Group } from '../harness/group.ts'
import { sleep } from '../harness/wait.ts'
import { residentBytes } from './cpu.ts'
import { logBytes } from './log-bytes.ts'
import { type BenchOptions, withOptions } from './options.ts'
import { median, printFigures, printTable, short } from './report.ts'
import { runLoad } from './run-load.ts'

const TOPIC = 'bench'
const BATCH = 16
/** The tables are written and the index files of full segments are made within this time. */
const SETTLE_MS = 2_000

await withOptions({ seconds: 5, rounds: 3 }, async (options) => {
  const cluster = await Group.start({ count: 1, folder: options.folder })
  await cluster.createTopic(TOPIC)
  const data = join(options.folder, 'data-1')
  const folder = join(data, 'log')
  await fill(cluster, data, options)
  const known: number[] = []
  const read: number[] = []
  for (let round = 0; round < options.rounds; round += 1) known.push(await restart(cluster))
  const megabytes = residentBytes(cluster.pids[0] ?? 0) / 1e6
  for (let round = 0; round < options.rounds; round += 1) {
    for (const name of readdirSync(folder)) if (name.endsWith('.index')) rmSync(join(folder, name))
    read.push(await restart(cluster))
  }
  await cluster.close()
  printTable(
    [`restart with ${options.megabytes} MiB of log`, 'serving after ms, each', 'median'],
    [
      ['as it is', known.map(short).join(', '), short(median(known))],
      ['without index files', read.map(short).join(', '), short(median(read))],
    ],
  )
  printFigures({ 'resident memory after a restart, MB': megabytes })
})

async function fill(cluster: Group, data: string, options: BenchOptions): Promise<void> {
  while (logBytes(data) < options.megabytes * 1024 ** 2) {
    const plan = { addresses: cluster.endpoints, topic: TOPIC, seconds: options.seconds, warmSeconds: 0 }
    await runLoad({ ...plan, batch: BATCH, inflight: 64 }, [])
    console.log(`log: ${short(logBytes(data) / 1e6)} MB`)
  }
  await sleep(SETTLE_MS)
}

/** Milliseconds from the start of the process until the member leads and has applied everything. */
async function restart(cluster: Group): Promise<number> {
  const [member] = cluster.members
  if (member === undefined) throw new Error('the group has a member')
  await member.signal('SIGKILL')
  const before = performance.now()
  member.start()
  await cluster.healthy()
  const took = performance.now() - before
  await sleep(SETTLE_MS)
  return took
}
