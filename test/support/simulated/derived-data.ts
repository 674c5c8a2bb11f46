/** A simulated one-member group whose tables can be damaged, deleted and recovered as a member does at its start. */
import { restoreBackup } from '../../../src/backup/backup-restore.ts'
import { saveBackup } from '../../../src/backup/backup-save.ts'
import { type LogIndex, logPosition, nodeId } from '../../../src/base/brand.ts'
import type { Kv } from '../../../src/base/ports.ts'
import { ALL_ROWS_END, ALL_ROWS_START, type Row } from '../../../src/dledger/snapshot/row-pages.ts'
import { readBackup } from '../../../src/dledger/snapshot/backup-frames.ts'
import { recoverTables, type TableRecoveryOptions } from '../../../src/dledger/tables/table-recovery.ts'
import { type LoadedMachine, loadVerifiedMachine } from '../../../src/broker/load-machine.ts'
import { QuietLogger } from './manual-clock.ts'
import { groupRequest, SimBroker, type SimBrokerOptions, SMALL_LOG } from './sim-broker.ts'
import { SimDisk } from './sim-disk.ts'
import { SimKv } from './sim-kv.ts'

export const SEGMENT_BYTES = 1 << 17
const SEGMENT_MESSAGES = 600
const MIXED_TYPES = 127
/** Retention keeps four segments. */
export const SMALL_RETENTION: SimBrokerOptions = {
  segmentBytes: SEGMENT_BYTES,
  retention: { hours: 1_000, bytes: 4 * SEGMENT_BYTES, awayBytes: 0 },
}

/** Starts a broker with topic `t` of one queue and consumer group `g`. */
export async function startWithTopic(options: SimBrokerOptions): Promise<SimBroker> {
  const sim = await SimBroker.start(options)
  await sim.finish(sim.admin.createTopic('t', MIXED_TYPES, 1))
  await sim.finish(sim.admin.createGroup(groupRequest('g', 'earliest', 0, 20)))
  return sim
}

let sentCount = 0

/** Sends about so many segments of messages, and gives retention the time to act. */
export async function fill(sim: SimBroker, segments: number): Promise<void> {
  for (let at = 0; at < segments * SEGMENT_MESSAGES; at += 200) {
    await sim.send(
      't',
      Array.from({ length: 200 }, () => String(++sentCount).padEnd(100, '.')),
    )
  }
  await sim.run(25_000, 500)
}

export async function allRows(kv: Kv): Promise<Row[]> {
  const rows: Row[] = []
  for await (const chunk of kv.scan(ALL_ROWS_START, ALL_ROWS_END)) rows.push(...chunk)
  return rows
}

/** The data directory of a stopped member. */
export interface Stopped {
  disk: SimDisk
  kv: SimKv
}

/** Recovers the tables of a stopped member. `kv` is replaced when they are rebuilt. */
export async function recover(
  stopped: Stopped,
  options: Partial<TableRecoveryOptions<LoadedMachine>> = {},
): Promise<{ readonly index: LogIndex; readonly isRebuilt: boolean }> {
  let isRebuilt = false
  const { machine } = await recoverTables({
    disk: stopped.disk,
    open: async () => stopped.kv,
    destroy: async () => {
      isRebuilt = true
      stopped.kv = new SimKv()
    },
    load: loadVerifiedMachine,
    hasPeers: () => false,
    logger: new QuietLogger(),
    ...options,
  })
  return { index: machine.appliedIndex, isRebuilt }
}

/** Deletes the tables of a closed broker, recovers them and starts it. Returns it with its digest at `index`. */
export async function restartWithoutTables(
  closed: SimBroker,
  index: number,
): Promise<{ readonly sim: SimBroker; readonly digest: string }> {
  const stopped = Object.assign(closed, { kv: new SimKv() })
  await recover(stopped)
  const { machine } = await loadVerifiedMachine(stopped.kv)
  const sim = await SimBroker.start({ ...SMALL_RETENTION, after: stopped })
  while (machine.appliedIndex < index) {
    const next = (machine.appliedIndex + 1) as LogIndex
    const body = await sim.log.readBody(next)
    const position = sim.log.start.endOf(next) - body.byteLength
    machine.apply({ index: next, position: logPosition(position) }, body)
  }
  return { sim, digest: machine.digests().applied.digest }
}

/** Closes a broker with small segments, and starts another from its backup. */
export async function restoreBackupOf(sim: SimBroker, options: SimBrokerOptions): Promise<SimBroker> {
  await sim.broker.close()
  const { clock } = sim
  const parts: Uint8Array[] = []
  const identity = { clusterId: 'old', group: 'g', members: [nodeId(1)] }
  await saveBackup({ disk: sim.disk, kv: sim.kv, identity, clock, limits: SMALL_LOG }, (chunks) => {
    parts.push(...chunks.map((chunk) => chunk.slice()))
    return Promise.resolve()
  })
  const after = { disk: new SimDisk(), kv: new SimKv(), clock }
  const file = async function* (): AsyncGenerator<Uint8Array> {
    yield await Promise.resolve(Buffer.concat(parts))
  }
  const shape = { ...SMALL_LOG, segmentBytes: SEGMENT_BYTES }
  await restoreBackup(readBackup(file()), { ...after, logger: new QuietLogger(), shape })
  return SimBroker.start({ ...options, after })
}
