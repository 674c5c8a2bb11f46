/** Repair while a log is recovered: what was durable is fetched from a peer and never cut. */
import { describe, expect, test } from 'vitest'
import { logIndex } from '../../../src/base/brand.ts'
import { BrokerError } from '../../../src/base/errors.ts'
import { Prng } from '../../../src/base/prng.ts'
import { append, bodyOf, contentOf, openLog, segmentsOf } from '../../support/simulated/log-harness.ts'
import { openRepairing, serveOf, type Serve, sourceOf } from '../../support/simulated/log-peers.ts'
import { ManualClock, settle } from '../../support/simulated/manual-clock.ts'
import { SimCrash, SimDisk, SimDiskError } from '../../support/simulated/sim-disk.ts'

import { expectRepaired, filled, flip, isLast, paths } from '../../support/simulated/damaged-log.ts'

describe('below the synced mark', () => {
  test('a flipped bit anywhere is repaired from a peer, header, body and reserved bytes alike', async () => {
    const { disk, whole } = await filled()
    for (const path of paths(disk)) {
      const size = disk.bytesOf(path).byteLength
      for (let offset = 0; offset < size; offset += 37) {
        const copy = disk.copy()
        flip(copy, path, offset, offset % 8)
        await expectRepaired(copy, disk, serveOf(whole), `${path} ${offset}`, isLast(disk, path))
      }
    }
  })

  test('a missing segment, first, in the middle or last, is fetched from a peer', async () => {
    const { disk, whole } = await filled()
    for (const path of paths(disk)) {
      const copy = disk.copy()
      copy.lose(path)
      await expectRepaired(copy, disk, serveOf(whole), path, isLast(disk, path))
    }
  })

  test('all segments at once are fetched from a peer', async () => {
    const { disk, whole } = await filled()
    const copy = disk.copy()
    for (const path of paths(disk)) copy.lose(path)
    await expectRepaired(copy, disk, serveOf(whole), 'all', true)
  })

  test('a segment that is too short or too long is repaired, and a lost tail is no end of the log', async () => {
    const { disk, whole } = await filled()
    for (const path of paths(disk)) {
      const size = disk.bytesOf(path).byteLength
      const cuts = [0, 1, 63, 64, size - 965, size - 64, size - 1].filter((left) => left >= 0 && left < size)
      for (const left of cuts) {
        const copy = disk.copy()
        copy.edit(path, (bytes) => bytes.slice(0, left))
        await expectRepaired(copy, disk, serveOf(whole), `${path} ${left}`, isLast(disk, path))
      }
      if (path === paths(disk).at(-1)) continue
      const copy = disk.copy()
      copy.edit(path, (bytes) => Buffer.concat([bytes, Buffer.alloc(100, 7)]))
      await expectRepaired(copy, disk, serveOf(whole), `${path} longer`)
    }
  })

  test('a record that was written over another one, and old bytes that came back, are repaired', async () => {
    const { disk, whole } = await filled()
    const [first = '', second = ''] = paths(disk)
    const misdirected = disk.copy()
    misdirected.edit(first, (bytes) => {
      bytes.set(disk.bytesOf(second).subarray(0, 964), 964 + 64)
      return bytes
    })
    await expectRepaired(misdirected, disk, serveOf(whole), 'misdirected')
    const stale = disk.copy()
    stale.edit(second, (bytes) => bytes.fill(0, 512, 1536))
    await expectRepaired(stale, disk, serveOf(whole), 'stale')
  })

  test('a sector that cannot be read is written anew and costs only the records in it', async () => {
    const { disk, whole } = await filled()
    const [path = ''] = paths(disk)
    const copy = disk.copy()
    let broken = true
    copy.hook = ({ kind, path: at }) => {
      if (at !== path) return
      if (kind === 'write') broken = false
      if (kind === 'read' && broken) throw new SimDiskError('EIO')
    }
    await expectRepaired(copy, disk, serveOf(whole), 'EIO')
  })

  test('a large read that fails costs no record that a smaller one gives', async () => {
    const disk = new SimDisk()
    const sizes = { segmentBytes: 1 << 16 }
    const whole = await openLog(disk, { create: true, ...sizes })
    for (let i = 0; i < 20; i++) await append(whole, 1, [bodyOf(`m${i}`, 900)])
    const content = await contentOf(whole)
    await whole.close()
    disk.hook = ({ kind, path, bytes }) => {
      if (path.endsWith('.segment') && kind === 'read' && bytes > 4096) throw new SimDiskError('EIO')
    }
    const log = await openRepairing(disk, sourceOf(), sizes)
    expect(await contentOf(log)).toEqual(content)
  })

  test('a crash at any operation of a repair leaves a log that is repaired by the next start', async () => {
    const { disk, whole } = await filled()
    const damaged = disk.copy()
    for (const [at, path] of paths(disk).entries()) flip(damaged, path, 100 + at, 3)
    damaged.lose(paths(disk)[1] ?? '')
    const counted = damaged.copy()
    await openRepairing(counted, sourceOf(serveOf(whole)))
    for (let crashAt = 1; crashAt <= counted.operations; crashAt++) {
      const copy = damaged.copy()
      copy.hook = ({ count }) => {
        if (count === crashAt) copy.cutPower()
      }
      await openRepairing(copy, sourceOf(serveOf(whole))).catch((error: unknown) => {
        if (!isCrash(error)) throw error
      })
      copy.hook = undefined
      copy.crash(new Prng(crashAt))
      await openRepairing(copy, sourceOf(serveOf(whole)))
      copy.crash(new Prng(crashAt))
      expect(segmentsOf(copy), `operation ${crashAt}`).toEqual(segmentsOf(disk))
    }
  })
})

function isCrash(error: unknown): boolean {
  return error instanceof SimCrash || (error instanceof Error && isCrash(error.cause))
}

test('two members that are damaged at different places repair each other', async () => {
  const { disk, content } = await filled()
  const clock = new ManualClock()
  const disks = [disk.copy(), disk.copy()]
  const served: (Serve | undefined)[] = [undefined, undefined]
  flip(disks[0] as SimDisk, paths(disk)[0] ?? '', 500, 2)
  flip(disks[1] as SimDisk, paths(disk)[2] ?? '', 500, 2)
  const opening = disks.map((own, at) =>
    openLog(own, {
      clock,
      committedIndex: logIndex(content.length),
      repair: {
        source: sourceOf((first, bytesMax) => {
          const serve = served[1 - at]
          if (serve === undefined) throw new BrokerError('NO_LEADER', 'not connected')
          return serve(first, bytesMax)
        }),
        signal: new AbortController().signal,
        recovering: (serve) => {
          served[at] = serve
        },
      },
    }).then((log) => {
      served[at] = (first, bytesMax) => log.integrity.serve(first, bytesMax)
      return log
    }),
  )
  for (let i = 0; i < 20; i++) {
    for (let turn = 0; turn < 20; turn++) await settle()
    clock.advance(200)
  }
  for (const log of await Promise.all(opening)) expect(await contentOf(log)).toEqual(content)
})
