/** Whose bytes are taken where a log has a hole, and what is cut instead. */
import { describe, expect, test } from 'vitest'
import { logIndex, type NodeId, term } from '../../../src/base/brand.ts'
import { BrokerError } from '../../../src/base/errors.ts'
import { Prng } from '../../../src/base/prng.ts'
import type { LogSource } from '../../../src/dledger/repair/repair-codec.ts'
import type { LogStore } from '../../../src/dledger/log/log-store.ts'
import { RecordsGone } from '../../../src/dledger/repair/records-gone.ts'
import { append, bodyOf, contentOf, openLog, segmentsOf } from '../../support/simulated/log-harness.ts'
import {
  openRepairing,
  repairFrom,
  serveOf,
  type Serve,
  sourceOf,
} from '../../support/simulated/log-peers.ts'
import { ManualClock, settle } from '../../support/simulated/manual-clock.ts'
import { SimDisk, SimDiskError } from '../../support/simulated/sim-disk.ts'

import { expectRepaired, filled, flip, paths } from '../../support/simulated/damaged-log.ts'

/** Opens the log, lets a minute pass and gives up: true when it waited all the time. */
async function waits(disk: SimDisk, ...peers: readonly (Serve | undefined)[]): Promise<boolean> {
  return (await endOf(disk, ...peers)) === undefined
}

/** What the start ends with within a minute that finds these peers and, if that is one, misses another; `undefined`: it waits. */
async function endOf(disk: SimDisk, ...peers: readonly (Serve | undefined)[]): Promise<unknown> {
  const clock = new ManualClock()
  const stop = new AbortController()
  const before = segmentsOf(disk)
  let ended: unknown
  const opening = openLog(disk, {
    clock,
    term: term(3),
    repair: repairFrom(sourceOf(...peers, ...(peers.length === 1 ? [undefined] : [])), stop.signal),
  }).then(
    () => (ended = 'opened'),
    (error: unknown) => (ended = error),
  )
  for (let i = 0; i < 300; i++) {
    for (let turn = 0; turn < 4; turn++) await settle()
    clock.advance(200)
  }
  const end = ended
  stop.abort()
  for (let i = 0; i < 4; i++) {
    clock.advance(200)
    await settle()
  }
  await opening
  expect(segmentsOf(disk), 'a member that waits changes nothing').toEqual(before)
  return end
}

describe('what a peer says', () => {
  test('is taken uncommitted when the next record here continues it, and not when nothing here does', async () => {
    const { disk, whole } = await filled()
    const uncommitted = serveOf(whole, () => logIndex(0))
    const [path = ''] = paths(disk)
    const middle = disk.copy()
    flip(middle, path, 1000, 0)
    await expectRepaired(middle, disk, uncommitted, 'middle')
    const end = disk.copy()
    const last = paths(disk).at(-1) ?? ''
    flip(end, last, disk.bytesOf(last).byteLength - 1, 0)
    expect(await waits(end, uncommitted)).toBe(true)
    await expectRepaired(end, disk, serveOf(whole), 'end', true)
  })

  test('is taken uncommitted at the end, in doubt, when the peer’s log ends in the term of this member', async () => {
    // Two of three lost their tails and the third does not know what is committed: it alone elects nobody.
    const { disk, whole } = await filled()
    const copy = disk.copy()
    for (const path of paths(disk).slice(1)) copy.lose(path)
    const uncommitted = serveOf(whole, () => logIndex(0))
    const log = await openRepairing(copy, sourceOf(uncommitted), { term: term(2) })
    expect(log.integrity.doubtTerm).toBe(2)
    expect(segmentsOf(copy)).toEqual(segmentsOf(disk))
  })

  test('is taken uncommitted at the end, in doubt, when all others have told how their logs end', async () => {
    // This member took part in elections since, so no log ends in its term; another one is in doubt.
    const { disk, whole } = await filled()
    const copy = disk.copy()
    for (const path of paths(disk).slice(1)) copy.lose(path)
    const older = await openLog(new SimDisk(), { create: true })
    for (let i = 0; i < 4; i++) await append(older, 1, [bodyOf(`m${i}`, 900), bodyOf('', 0)])
    const uncommitted = [older, whole].map((log) => serveOf(log, () => logIndex(0)))
    const log = await openRepairing(copy, sourceOf(...uncommitted), { term: term(3) })
    expect(log.integrity.doubtTerm).toBe(3)
    expect(segmentsOf(copy)).toEqual(segmentsOf(disk))
  })

  test('lets what no other log holds at the end be cut, in doubt', async () => {
    const { disk } = await filled()
    const copy = disk.copy()
    copy.edit(paths(disk).at(-1) ?? '', (bytes) => bytes.fill(1))
    const peer = await openLog(new SimDisk(), { create: true })
    for (let i = 0; i < 4; i++) await append(peer, 1, [bodyOf(`m${i}`, 900), bodyOf('', 0)])
    const uncommitted = serveOf(peer, () => logIndex(0))
    const log = await openRepairing(copy, sourceOf(uncommitted, uncommitted), { term: term(3) })
    expect(log.integrity.doubtTerm).toBe(3)
    expect(log.lastIndex).toBeGreaterThan(peer.lastIndex)
    expect(log.lastIndex).toBeLessThan(22)
  })

  test('is not awaited from an absent standby', async () => {
    const { disk, whole } = await filled()
    const copy = disk.copy()
    copy.edit(paths(disk).at(-1) ?? '', (bytes) => bytes.fill(1))
    const voter = serveOf(whole, () => logIndex(0))
    const source = sourceOf(voter, voter, undefined)
    await openRepairing(copy, { ...source, isStandby: (peer) => peer === source.peers[2] }, { term: term(9) })
    expect(segmentsOf(copy)).toEqual(segmentsOf(disk))
  })

  test('lets nothing be cut before those have answered who belong to the group by now', async () => {
    const { disk, whole } = await filled()
    const copy = disk.copy()
    for (const path of paths(disk).slice(1)) copy.lose(path)
    const older = await openLog(new SimDisk(), { create: true })
    for (let i = 0; i < 2; i++) await append(older, 1, [bodyOf(`m${i}`, 900), bodyOf('', 0)])
    const all = sourceOf(...[older, older, whole].map((log) => serveOf(log, () => logIndex(0))))
    const [stays, removed, isNew] = all.peers as [NodeId, NodeId, NodeId]
    let peers = [stays, removed]
    const source: LogSource = {
      get peers() {
        return peers
      },
      fetch: (peer, first, bytesMax) => {
        // While the first ones are asked, one of them tells who has taken the place of another.
        if (peer === removed) peers = [stays, isNew]
        return all.fetch(peer, first, bytesMax)
      },
    }
    const clock = new ManualClock()
    const opening = openRepairing(copy, source, { term: term(3), clock })
    for (let i = 0; i < 50; i++) {
      await settle()
      clock.advance(200)
    }
    await opening
    expect(segmentsOf(copy)).toEqual(segmentsOf(disk))
  })

  test('refuses the log, and cuts nothing, when the last one asked turns out to belong to the group no more', async () => {
    const { disk } = await filled()
    const copy = disk.copy()
    for (const path of paths(disk).slice(1)) copy.lose(path)
    const before = segmentsOf(copy)
    const all = sourceOf(() => Promise.reject(new BrokerError('NO_LEADER', 'not connected')))
    let { peers } = all
    const source: LogSource = {
      get peers() {
        return peers
      },
      fetch: (peer, first, bytesMax) => {
        peers = []
        return all.fetch(peer, first, bytesMax)
      },
    }
    await expect(openRepairing(copy, source, { term: term(3) })).rejects.toMatchObject({
      code: 'DATA_DAMAGED',
    })
    expect(segmentsOf(copy)).toEqual(before)
  })

  test('lets a last record be cut, in doubt, of which only the header is sound: that is no copy of it', async () => {
    const { disk, whole } = await filled()
    const copy = disk.copy()
    const longer = await openLog(copy)
    await append(longer, 2, [bodyOf('nobody else has it', 100)])
    await longer.close()
    const last = paths(copy).at(-1) ?? ''
    flip(copy, last, copy.bytesOf(last).byteLength - 1, 0)
    const uncommitted = serveOf(whole, () => logIndex(0))
    const log = await openRepairing(copy, sourceOf(uncommitted, uncommitted), { term: term(3) })
    expect(log.lastIndex).toBe(whole.lastIndex)
    expect(log.integrity.doubtTerm).toBe(3)
  })

  test('lets a last record be cut that cannot be read, but only after a minute: its disk may come back', async () => {
    const { disk } = await filled()
    const copy = disk.copy()
    const last = paths(copy).at(-1)
    copy.hook = ({ kind, path }) => {
      if (kind === 'read' && path === last) throw new SimDiskError('EIO')
    }
    const peer = await openLog(new SimDisk(), { create: true })
    await append(peer, 1, [bodyOf('m0', 900), bodyOf('', 0)])
    const uncommitted = serveOf(peer, () => logIndex(0))
    const clock = new ManualClock()
    let log: LogStore | undefined
    const opening = openRepairing(copy, sourceOf(uncommitted, uncommitted), { term: term(3), clock })
    void opening.then((opened) => (log = opened))
    const pass = async (ms: number): Promise<void> => {
      for (let passed = 0; passed < ms; passed += 200) {
        for (let turn = 0; turn < 8; turn++) await settle()
        clock.advance(200)
      }
    }
    await pass(55_000)
    expect(log).toBeUndefined()
    expect(segmentsOf(copy)).toEqual(segmentsOf(disk))
    await pass(10_000)
    expect(log?.lastIndex).toBe(21)
    expect(log?.integrity.doubtTerm).toBe(3)
  })

  test('lets nothing be cut where a sound record follows: it may be the last copy', async () => {
    const { disk } = await filled()
    const peer = await openLog(new SimDisk(), { create: true })
    await append(peer, 1, [bodyOf('m0', 900), bodyOf('', 0)])
    const copy = disk.copy()
    flip(copy, paths(disk)[0] ?? '', 1200, 1)
    const uncommitted = serveOf(peer, () => logIndex(0))
    expect(await waits(copy, uncommitted, uncommitted)).toBe(true)
  })

  test('a lost tail is in doubt before any of it is written, wherever the power goes', async () => {
    const { disk, whole } = await filled()
    const damaged = disk.copy()
    damaged.lose(paths(disk).at(-1) ?? '')
    const counted = damaged.copy()
    await openRepairing(counted, sourceOf(serveOf(whole)), { term: term(2) })
    for (let crashAt = 1; crashAt <= counted.operations; crashAt++) {
      const copy = damaged.copy()
      copy.hook = ({ count }) => {
        if (count === crashAt) copy.cutPower()
      }
      await openRepairing(copy, sourceOf(serveOf(whole)), { term: term(2) }).catch(() => undefined)
      copy.hook = undefined
      copy.crash(new Prng(crashAt))
      const log = await openRepairing(copy, sourceOf(serveOf(whole)), { term: term(2) })
      expect(log.integrity.doubtTerm, `operation ${crashAt}`).toBe(2)
    }
  })

  test('is not taken uncommitted where the next record here continues another one', async () => {
    const { disk, whole } = await filled()
    const peer = await openLog(new SimDisk(), { create: true })
    await append(peer, 1, [bodyOf('m0', 900), bodyOf('', 0), bodyOf('other', 900), bodyOf('', 0)])
    const copy = disk.copy()
    flip(copy, paths(disk)[0] ?? '', peer.positionOf(logIndex(3)) + 80, 0)
    expect(
      await waits(
        copy,
        serveOf(peer, () => logIndex(2)),
      ),
    ).toBe(true)
    await expectRepaired(copy, disk, serveOf(whole), 'the record that was there')
  })

  test('shows another history in vain while that is not committed: nothing is cut for it', async () => {
    const { disk, whole } = await filled()
    const peer = await openLog(new SimDisk(), { create: true })
    for (let i = 0; i < 4; i++) await append(peer, 1, [bodyOf(`m${i}`, 900), bodyOf('', 0)])
    for (let i = 0; i < 9; i++) await append(peer, 3, [bodyOf(`other${i}`, 800)])
    const copy = disk.copy()
    flip(copy, paths(disk)[2] ?? '', 1200, 1)
    expect(
      await waits(
        copy,
        serveOf(peer, () => logIndex(8)),
      ),
    ).toBe(true)
    await expectRepaired(copy, disk, serveOf(whole), 'nothing is lost')
  })

  test('that the record is removed there changes nothing here, and is told', async () => {
    const { disk, whole } = await filled()
    const peer = await openLog(disk.copy())
    await peer.start.dropBelow(peer.positionOf(logIndex(9)))
    expect(peer.base.index).toBeGreaterThan(2)
    const copy = disk.copy()
    flip(copy, paths(disk)[0] ?? '', 1200, 1)
    const gone = await endOf(copy, serveOf(peer))
    expect(gone).toBeInstanceOf(RecordsGone)
    expect(gone).toMatchObject({ code: 'DATA_DAMAGED', index: 3 })
    await expectRepaired(copy, disk, serveOf(whole), 'another one has it')
  })

  test('is taken only when it is whole: other bytes are refused and the next peer is asked', async () => {
    const { disk, whole } = await filled()
    const liar: Serve = async (first, bytesMax) => {
      const { records, ...head } = await serveOf(whole)(first, bytesMax)
      const changed = records.slice()
      changed[70] = (changed[70] ?? 0) ^ 1
      return { ...head, records: changed }
    }
    const copy = disk.copy()
    flip(copy, paths(disk)[0] ?? '', 80, 1)
    expect(await waits(copy, liar)).toBe(true)
    const log = await openRepairing(copy, sourceOf(liar, serveOf(whole)))
    expect(log.integrity.damage.repaired).toBe(1)
    expect(segmentsOf(copy)).toEqual(segmentsOf(disk))
  })

  test('shows another committed history: what was never committed here is cut, in doubt', async () => {
    const { disk } = await filled()
    const other = new SimDisk()
    const peer = await openLog(other, { create: true })
    for (let i = 0; i < 4; i++) await append(peer, 1, [bodyOf(`m${i}`, 900), bodyOf('', 0)])
    for (let i = 0; i < 9; i++) await append(peer, 3, [bodyOf(`other${i}`, 800)])
    const copy = disk.copy()
    const [, , third = ''] = paths(disk)
    flip(copy, third, 1200, 1)
    const log = await openRepairing(copy, sourceOf(serveOf(peer)), { term: term(2) })
    expect(log.lastIndex).toBeGreaterThan(8)
    expect(log.integrity.doubtTerm).toBe(2)
    copy.crash(new Prng(3))
    const again = await openLog(copy)
    expect(again.lastIndex).toBe(log.lastIndex)
    expect(again.integrity.doubtTerm).toBe(2)
  })

  test.each([
    ['in a record', (copy: SimDisk, last: string) => copy.edit(last, (bytes) => bytes.slice(0, -20))],
    ['between two records', (copy: SimDisk, last: string) => copy.lose(last)],
  ])(
    'a log that ends before what the tables know, %s, is filled up to there, and is in doubt as a torn one is',
    async (_where, shorten) => {
      const { disk, whole, content } = await filled()
      const copy = disk.copy()
      const fresh = new SimDisk()
      await openLog(fresh, { create: true }).then((log) => log.close())
      copy.edit('log/synced', () => fresh.bytesOf('log/synced'))
      shorten(copy, paths(disk).at(-1) ?? '')
      const log = await openRepairing(copy, sourceOf(serveOf(whole)), { committedIndex: whole.lastIndex })
      expect(await contentOf(log)).toEqual(content)
      expect(log.integrity.doubtTerm).not.toBeNull()
    },
  )
})
