import { readFileSync } from 'node:fs'
import { beforeAll, describe, expect, test } from 'vitest'
import { type LogIndex, nodeId } from '../../../src/base/brand.ts'
import { Prng } from '../../../src/base/prng.ts'
import { cutOfflineLog, openOfflineLog } from '../../../src/dledger/log/offline-log.ts'
import { IdentityStore } from '../../../src/dledger/membership/identity-store.ts'
import { finishCut, readCut, setAsideLogEnd } from '../../../src/dledger/set-aside/log-cut.ts'
import { ALL_ROWS_END, ALL_ROWS_START } from '../../../src/dledger/snapshot/row-pages.ts'
import { writeCheckpoint } from '../../../src/dledger/tables/checkpoint-file.ts'
import { ManualClock, QuietLogger } from '../../support/simulated/manual-clock.ts'
import { copyOn, exportOf } from '../../support/simulated/set-aside.ts'
import { SimBroker, SMALL_LOG } from '../../support/simulated/sim-broker.ts'
import { SimDisk } from '../../support/simulated/sim-disk.ts'
import { storedFor } from '../../support/stored.ts'

const CLUSTER = 'c.r1-00000000'
const LOST = Array.from({ length: 12 }, (_, n) => `lost${n}`)
const clock = new ManualClock()
let sim: SimBroker
let fork: LogIndex

function send(body: string): Promise<unknown> {
  const stored = storedFor({ messageId: body }, {}, body.padEnd(16_000))
  const messages = { count: 1, messages: [stored], bytes: stored.length, messageTypes: new Set([1]) }
  return sim.finish(sim.broker.operations.send({ topic: 't', ...messages }))
}

/** The fork is in the third of four segments. */
beforeAll(async () => {
  sim = await SimBroker.start({ segmentBytes: 1 << 17 })
  await sim.finish(sim.admin.createTopic('t', 0, 1))
  for (let n = 0; n < 20; n++) await send(`common${n}`)
  fork = sim.broker.machine.appliedIndex
  for (const body of LOST) await send(body)
  await sim.run(12_000, 500)
  await sim.finish(sim.broker.close())
  await IdentityStore.create(sim.disk, { clusterId: 'c', group: 'a', memberId: nodeId(1), members: [] }, 'f')
})

const openLog = (disk: SimDisk) => openOfflineLog(disk, clock, SMALL_LOG, { trustsIndexFiles: true })

/** As `followFailovers`. */
async function cut(disk: SimDisk, hasTables: boolean): Promise<void> {
  await finishCut(disk, clock)
  const tablesIndex = hasTables ? sim.broker.machine.appliedIndex : undefined
  await setAsideLogEnd(
    { disk, clock, logger: new QuietLogger(), tablesIndex },
    await openLog(disk),
    fork,
    CLUSTER,
  )
  const log = await openLog(disk)
  await cutOfflineLog(log, clock, Math.min(fork, log.index.lastIndex) as LogIndex)
}

describe.each([
  { hasTables: true, freeBytes: 1 << 24, mounts: [], segments: 2 },
  { hasTables: true, freeBytes: 1 << 24, mounts: ['log'], segments: 2 },
  { hasTables: true, freeBytes: 80_000, mounts: [], segments: 2 },
  { hasTables: false, freeBytes: 1 << 24, mounts: [], segments: 4 },
  { hasTables: false, freeBytes: 80_000, mounts: [], segments: 4 },
])('tables: $hasTables, free: $freeBytes, mounts: $mounts', ({ hasTables, freeBytes, mounts, segments }) => {
  test('after a kill or a power failure at any change, a repeat leaves one copy with every message that was cut', async () => {
    for (let crashAt = 0, isDone = false; !isDone; crashAt++) {
      const disk = Object.assign(sim.disk.copy(), { mounts, capacityBytes: sim.disk.usedBytes + freeBytes })
      let changes = 0
      disk.hook = ({ kind }) => {
        if (kind !== 'read' && kind !== 'list' && kind !== 'open' && changes++ === crashAt) disk.cutPower()
      }
      await cut(disk, hasTables).catch((error: unknown) =>
        changes > crashAt ? undefined : Promise.reject(error),
      )
      isDone = changes <= crashAt
      disk.hook = undefined
      if (crashAt % 3 === 0) disk.kill()
      else disk.crash(new Prng(crashAt))
      await cut(disk, hasTables)
      disk.crash(new Prng(crashAt))

      const { index, damage } = await openLog(disk)
      expect([damage, index.lastIndex === fork]).toEqual([undefined, freeBytes > 80_000])
      expect((await disk.listFolders('.')).filter((name) => name !== 'log')).toEqual([`before-${CLUSTER}`])
      const copy = await copyOn(disk, `before-${CLUSTER}`)
      expect(copy.paths().filter((path) => path.endsWith('.segment'))).toHaveLength(segments)
      const { lines, warnings } = await exportOf({
        disk: copy,
        kv: hasTables ? sim.kv : undefined,
        limits: SMALL_LOG,
      })
      const bodies = lines.map((line) => JSON.parse(line).messageId)
      expect([warnings, freeBytes > 80_000 ? bodies : bodies.slice(-LOST.length)]).toEqual([[], LOST])
    }
  })
})

test('the first version of cut.json is read', async () => {
  const disk = new SimDisk()
  await (await disk.open('cut.json', { create: true })).write([readFileSync('test/formats/cut-1.json')], 0)
  expect(await readCut(disk)).toEqual({
    version: 1,
    keptPosition: 326_000,
    movedPosition: 393_216,
    movesCheckpoint: false,
  })
})

test('tables at the base of the log keep the whole log in the copy, despite a later checkpoint', async () => {
  const disk = sim.disk.copy()
  await writeCheckpoint(disk, sim.broker.machine.appliedIndex, sim.kv.scan(ALL_ROWS_START, ALL_ROWS_END))
  const log = await openLog(disk)
  const member = { disk, clock, logger: new QuietLogger(), tablesIndex: log.index.base.index }
  await setAsideLogEnd(member, log, fork, CLUSTER)
  const copy = await copyOn(disk, `before-${CLUSTER}`)
  expect(copy.paths().filter((path) => path.endsWith('.segment'))).toHaveLength(4)
})
