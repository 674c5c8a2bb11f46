import { expect, test } from 'vitest'
import { logIndex, nodeId, term } from '../../../src/base/brand.ts'
import { BrokerError } from '../../../src/base/errors.ts'
import type { LogStore } from '../../../src/dledger/log/log-store.ts'
import { decodeSnapshotCall } from '../../../src/dledger/snapshot/snapshot-calls.ts'
import { encodeHead } from '../../../src/dledger/snapshot/snapshot-head.ts'
import { installSnapshot } from '../../../src/dledger/snapshot/snapshot-install.ts'
import { openOrFetchSnapshot } from '../../../src/dledger/snapshot/snapshot-fetcher.ts'
import {
  append,
  bodyOf,
  openLog,
  segmentsOf,
  SEGMENT,
  WRITE_MAX,
} from '../../support/simulated/log-harness.ts'
import { repairFrom } from '../../support/simulated/log-peers.ts'
import { ManualClock, QuietLogger, settle } from '../../support/simulated/manual-clock.ts'
import { SimDisk } from '../../support/simulated/sim-disk.ts'
import { SimKv } from '../../support/simulated/sim-kv.ts'
import { examine, examineKv, type Giver, giver, oldFolder, OLD_INDEX } from './receiving.ts'

const PEER = nodeId(2)

/** Starts on a damaged folder beside a peer that has a state from the third time on that it is asked. */
async function started(
  { disk, kv }: { readonly disk: SimDisk; readonly kv: SimKv },
  from: Giver,
): Promise<LogStore> {
  const [clock, logger] = [new ManualClock(), new QuietLogger()]
  const { signal } = new AbortController()
  const source = {
    peers: [PEER],
    fetch: (_peer: unknown, first: number) => from.log.integrity.serve(logIndex(first), 600),
  }
  const repair = repairFrom(source, signal)
  const options = { clock, create: false, term: term(2), repair }
  const sizes = { segmentBytes: SEGMENT, recordBytesMax: 1024, writeBytesMax: WRITE_MAX }
  let asks = 0
  const call = async (_to: unknown, request: Uint8Array): Promise<Uint8Array> => {
    const asked = decodeSnapshotCall(request)
    if (asked.type === 'rows') return from.source.rows(asked, PEER)
    if (asked.type === 'wanted' && ++asks >= 3) return encodeHead(from.frozen.head)
    throw new BrokerError('CANCELLED', 'there is no state yet')
  }
  const open = async (): Promise<LogStore> => {
    await installSnapshot(disk, kv, logger)
    return openLog(disk, { ...options, committedIndex: (await examineKv(kv)).index })
  }
  const log = { ...options, ...sizes }
  const snapshots = { disk, source, link: { call }, examine, bytesPerSecond: 1 << 30 }
  const end = { isThere: false }
  const opening = openOrFetchSnapshot(open, () => ({ ...snapshots, log, clock, logger, signal })).finally(
    () => {
      end.isThere = true
    },
  )
  for (let i = 0; i < 2000 && !end.isThere; i++) {
    await settle()
    clock.advance(100)
  }
  if (!end.isThere) throw new Error('the member waits')
  return opening
}

function flip(disk: SimDisk, position: number): void {
  const path = disk.paths().filter((name) => name.endsWith('.segment'))[Math.floor(position / SEGMENT)] ?? ''
  disk.edit(path, (bytes) => {
    bytes[position % SEGMENT] = (bytes[position % SEGMENT] ?? 0) ^ 1
    return bytes
  })
}

test('a damaged record that the others have removed costs the member its log, not its place in the group', async () => {
  const from = await giver()
  const folder = await oldFolder()
  const damaged = (await openLog(folder.disk.copy())).positionOf(logIndex(OLD_INDEX + 1))
  flip(folder.disk, damaged + 70)
  const log = await started(folder, from)
  expect(log.lastIndex).toBe(from.log.lastIndex)
  expect(log.integrity.doubtTerm).toBe(2)
  expect((await examineKv(folder.kv)).index).toBe(from.frozen.head.index)
  expect(segmentsOf(folder.disk)).toEqual(segmentsOf(from.disk))
})

test('what the damaged log holds behind the state stays, as far as it is sound', async () => {
  const from = await giver()
  const folder = { disk: new SimDisk(), kv: new SimKv() }
  const whole = await openLog(folder.disk, { create: true })
  // The log of the giver, and more than it has.
  for (let i = 1; i <= 100; i++) await append(whole, i < 30 ? 1 : 2, [bodyOf(`m${i}`, 150)])
  const [removed, behind] = [whole.positionOf(logIndex(5)), whole.positionOf(logIndex(91))]
  await whole.close()
  for (const position of [removed, behind]) flip(folder.disk, position + 70)
  const log = await started(folder, from)
  expect(log.lastIndex).toBe(90)
  expect(Buffer.from(await log.readBody(logIndex(90))).toString()).toContain('m90.')
  expect(log.integrity.doubtTerm).toBe(2)
})
