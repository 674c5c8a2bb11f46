/**
 * dledger beside NATS JetStream and Apache RocketMQ in one run, in turns, with 1 KiB messages: single sends, batches and
 * memory. `--out` writes the results that `chart` draws.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { availableParallelism, tmpdir, totalmem } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { projectFolder } from '../../harness/processes.ts'
import { startApacheWithProxy } from './apache.ts'
import { startNats } from './nats.ts'
import { BATCH, type Results, tableOf } from './results.ts'
import { measure, startDledger } from './system.ts'
import { positive } from '../options.ts'
import { interleave } from '../rounds.ts'

/** V8 needs this long to compile the hot paths. NATS gets the same load. */
const FIRST_LOAD = { warm: 0, seconds: 5 }

const { values } = parseArgs({
  options: {
    peers: { type: 'string', default: 'nats,apache' },
    nats: { type: 'string', default: 'nats-server' },
    jars: { type: 'string', default: '' },
    seconds: { type: 'string', default: '2.5' },
    warm: { type: 'string', default: '1' },
    rounds: { type: 'string', default: '3' },
    'apache-warm': { type: 'string', default: '75' },
    folder: { type: 'string' },
    out: { type: 'string' },
  },
})
const peers = values.peers.split(',')
const unknown = peers.find((name) => name !== 'nats' && name !== 'apache')
if (unknown !== undefined) throw new Error(`--peers takes nats,apache, not ${unknown}`)
const timing = { seconds: positive('seconds', values.seconds), warm: positive('warm', values.warm) }
const rounds = positive('rounds', values.rounds)
const apacheWarm = positive('apache-warm', values['apache-warm'])
const folder = mkdtempSync(join(values.folder ?? tmpdir(), 'dledger-bench-'))

const systems = [await startDledger('dledger', projectFolder(), join(folder, 'dledger'))]
if (peers.includes('nats')) systems.push(await startNats(values.nats, join(folder, 'nats')))
for (const system of systems) await system.send(1, FIRST_LOAD)
if (peers.includes('apache'))
  systems.push(await startApacheWithProxy(values.jars, join(folder, 'apache'), apacheWarm))
const single = await interleave(systems, rounds, (system) => measure(system, 1, timing))
const batch = await interleave(systems, rounds, (system) => measure(system, BATCH, timing))
await Promise.all(systems.map((system) => system.close()))
if (values.folder === undefined) rmSync(folder, { recursive: true, force: true })

const results: Results = {
  machine: `${availableParallelism()} cores, ${Math.round(totalmem() / 2 ** 30)} GiB, Node ${process.versions.node}`,
  seconds: timing.seconds,
  systems: systems.map(({ name, setup }, n) => ({
    name,
    setup,
    single: single[n] ?? [],
    batch: batch[n] ?? [],
  })),
}
if (values.out !== undefined) writeFileSync(values.out, `${JSON.stringify(results, undefined, 1)}\n`)
console.log(tableOf(results))
