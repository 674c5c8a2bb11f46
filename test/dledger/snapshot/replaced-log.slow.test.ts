import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { beforeAll, expect, onTestFinished, test } from 'vitest'
import { logIndex, nodeId, term } from '../../../src/base/brand.ts'
import { Prng } from '../../../src/base/prng.ts'
import { parseBrokerConfig } from '../../../src/config/config-file.ts'
import { IdentityStore } from '../../../src/dledger/membership/identity-store.ts'
import type { History } from '../../../src/dledger/rollback/history.ts'
import { listCopies } from '../../../src/dledger/set-aside/copy-list.ts'
import { copyNames } from '../../../src/dledger/set-aside/layout.ts'
import { finishCut, readCut } from '../../../src/dledger/set-aside/log-cut.ts'
import {
  isTooOldToCompare,
  keepReplacedLog,
  snapshotPeers,
} from '../../../src/dledger/snapshot/replaced-log.ts'
import { withStoppedMember, withTables } from '../../../src/ops/member/offline-member.ts'
import { contentOf, openLog, segmentsOf } from '../../support/simulated/log-harness.ts'
import { ManualClock, QuietLogger } from '../../support/simulated/manual-clock.ts'
import { copyOn } from '../../support/simulated/set-aside.ts'
import type { SimDisk } from '../../support/simulated/sim-disk.ts'
import type { SimKv } from '../../support/simulated/sim-kv.ts'
import { type Giver, giver, OLD_INDEX, oldFolder, ReceiverLife } from './receiving.ts'

const history = (...starts: [number, number][]): History => ({
  termStarts: starts.map(([index, of]) => ({ index: logIndex(index), term: term(of) })),
})
const FORKED = history([1, 1], [OLD_INDEX, 7])
const [clock, logger] = [new ManualClock(), new QuietLogger()]
let from: Giver
/** A member with a complete snapshot that it has not committed. */
let received: { readonly disk: SimDisk; readonly kv: SimKv }

beforeAll(async () => {
  from = await giver()
  received = await oldFolder()
  const { disk } = received
  await IdentityStore.create(disk, { clusterId: 'c', group: 'a', memberId: nodeId(1), members: [] }, 'f')
  await disk.makeFolder('tables')
  await (await disk.open('tables/CURRENT', { create: true })).sync()
  for (const folder of ['tables', '.']) await disk.syncFolder(folder)
  const life = await ReceiverLife.start(received, from)
  await life?.untilReady(from.offer)
  await life?.close()
})

/** Starts the member until it has installed the snapshot. `beforeCopy` injects the faults. */
async function install(disk: SimDisk, kv: SimKv, beforeCopy = (): void => undefined): Promise<void> {
  for (;;) {
    await finishCut(disk, clock)
    const life = await ReceiverLife.start({ disk, kv }, from)
    if (life === undefined) return
    expect(segmentsOf(disk)).toEqual(segmentsOf(received.disk))
    await life.untilReady(from.offer)
    beforeCopy()
    await life.receiver.commit((head) =>
      keepReplacedLog({ disk, logger, foundedAt: 0, own: FORKED, peers: [] }, head),
    )
    await life.close()
  }
}

async function expectSetAside(disk: SimDisk): Promise<void> {
  const names = await copyNames(disk)
  expect(names).toEqual([expect.stringMatching(/^before-snapshot-60-\w{8}$/)])
  const copy = await copyOn(disk, names[0])
  expect(copy.paths()).toContain('tables/CURRENT')
  expect(await readCut(copy)).toEqual(JSON.parse(readFileSync('test/formats/cut-2.json', 'utf8')))
  expect(await contentOf(await openLog(copy))).toHaveLength(OLD_INDEX + 2)
  expect((await openLog(disk)).lastIndex).toBe(from.offer.head.index)
}

test.each([
  { fault: 'power failure', mounts: [] },
  { fault: 'power failure', mounts: ['log'] },
  { fault: 'kill', mounts: [] },
])('a $fault at any change leaves one whole copy, with the mounts $mounts', async ({ fault, mounts }) => {
  for (let crashAt = 0, changes = 1; changes >= crashAt; crashAt++) {
    const [disk, kv] = [Object.assign(received.disk.copy(), { mounts }), received.kv.copy()]
    changes = 0
    await install(disk, kv, () => {
      disk.hook = ({ kind }) => {
        if (!['read', 'list', 'open'].includes(kind) && changes++ === crashAt) disk.cutPower()
      }
    }).catch((error: unknown) => changes > crashAt || Promise.reject(error))
    disk.hook = undefined
    if (fault === 'kill') disk.kill()
    else disk.crash(new Prng(crashAt))
    await install(disk, kv)
    disk.crash(new Prng(crashAt))
    await expectSetAside(disk)
  }
})

test('a command on the stopped member, such as member recover, sets the log aside before it installs the snapshot', async () => {
  const [disk, kv] = [received.disk.copy(), received.kv.copy()]
  const life = await ReceiverLife.start({ disk, kv }, from)
  await life?.untilReady(from.offer)
  await life?.receiver.commit((head) =>
    keepReplacedLog({ disk, logger, foundedAt: 0, own: FORKED, peers: [] }, head),
  )
  const data = mkdtempSync(join(tmpdir(), 'replaced-log-'))
  onTestFinished(() => rmSync(data, { recursive: true }))
  for (const path of disk.paths()) {
    mkdirSync(dirname(join(data, path)), { recursive: true })
    writeFileSync(join(data, path), disk.bytesOf(path))
  }
  const file = { group: 'a', id: 1, data, members: [{ id: 1, client: 'a:1', peer: 'b:1' }] }
  const index = await withStoppedMember(parseBrokerConfig(JSON.stringify(file), 'n.yaml'), (member) =>
    withTables(member, async (tables) => tables?.get(Buffer.from('index'))),
  )
  expect(Buffer.from(index ?? []).toString()).toBe('60')
  const [copy] = await listCopies(data)
  const [segment] = disk.paths().filter((path) => path.endsWith('.segment'))
  expect(copy.clusterId).toBe('c')
  expect(readFileSync(join(copy.path, segment))).toEqual(Buffer.from(disk.bytesOf(segment)))
})

test('a disk without room for the copy keeps the old log until it has room', async () => {
  const [disk, kv] = [received.disk.copy(), received.kv.copy()]
  const fill = (): void => void (disk.capacityBytes = disk.usedBytes)
  await expect(install(disk, kv, fill)).rejects.toMatchObject({ code: 'ENOSPC' })
  disk.capacityBytes += 100_000
  await install(disk, kv)
  await expectSetAside(disk)
})

test.each([
  ['is too old to compare', {}, 1],
  ['is too old to compare, on a tight disk', { freeBytes: 10_000 }, 1],
  ['is too old to compare, beside an earlier copy', { folder: 'before-snapshot-9-00000000' }, 1],
  ['precedes the founding of the cluster', { foundedAt: OLD_INDEX }, 0],
  ['lags behind a member of 1.0.0', { peer: history([1, 1], [9, 2]) }, 0],
])('a log that %s', async (_, changes, copies) => {
  const usual = { freeBytes: 1 << 20, folder: 'tls', foundedAt: 0, peer: history([50, 2]) }
  const { freeBytes, folder, foundedAt, peer } = { ...usual, ...changes }
  const disk = received.disk.copy()
  await (await disk.open('tables/1.ldb', { create: true })).write([new Uint8Array(20_000)], 0)
  disk.capacityBytes = disk.usedBytes + freeBytes
  await disk.makeFolder(folder)
  const head = { ...from.offer.head, base: { ...from.offer.head.base, term: term(2) } }
  await keepReplacedLog({ disk, logger, foundedAt, own: history([OLD_INDEX, 1]), peers: [peer] }, head)
  expect((await copyNames(disk)).filter((name) => name !== folder)).toHaveLength(copies)
})

test.each([
  [[2], [3, 4]],
  [[2, 4], [3]],
  [
    [2, 3],
    [2, 3],
  ],
])('if the peers %j have another history, a snapshot comes from %j', (forked, expected) => {
  const source = { peers: [2, 3, 4].map(nodeId), isStandby: (peer: number) => peer === 4 }
  const own = history([1, 1], [OLD_INDEX, 2])
  expect(snapshotPeers(source, own, (peer) => (forked.includes(peer) ? FORKED : undefined))).toEqual(expected)
})

test.each([
  ['begin after its last term', [history([50, 4])], true],
  ['include one that surrounds its last entry', [history([50, 4]), history([5, 2], [9, 3])], false],
  ['are older than its own', [history([1, 1])], false],
  ['are unknown', [], false],
])('whether a log is too old to compare with outlines that %s', (_, peers, expected) => {
  expect(isTooOldToCompare({ own: history([1, 1], [7, 2]), peers, foundedAt: 0 })).toBe(expected)
})
