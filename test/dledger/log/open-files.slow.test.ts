/** A member keeps running after many storage failures, so none may leave a file open. */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setImmediate } from 'node:timers/promises'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { pino } from 'pino'
import { expect, onTestFinished, test } from 'vitest'
import type { Disk } from '../../../src/base/ports.ts'
import { SegmentFiles, segmentPath } from '../../../src/dledger/log/files/segment.ts'
import { LogStore } from '../../../src/dledger/log/log-store.ts'
import { IdentityStore } from '../../../src/dledger/membership/identity-store.ts'
import { IncomingSnapshot } from '../../../src/dledger/snapshot/incoming-snapshot.ts'
import { NodeDisk } from '../../../src/store/node-disk.ts'
import { ManualClock } from '../../support/simulated/manual-clock.ts'

const logger = pino({ enabled: false })
const clock = new ManualClock()

function newDisk(): NodeDisk {
  const directory = mkdtempSync(join(tmpdir(), 'dledger-open-files-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  mkdirSync(join(directory, 'log'))
  return new NodeDisk(directory)
}

/** A disk on which every call but `close` fails from the call number `first` on. */
function failingDisk(first: number) {
  const state = { calls: 0, open: new Set<object>() }
  const failing = <T extends object>(target: T): T =>
    new Proxy(target, {
      get(_, name) {
        const method = Reflect.get(target, name)
        if (typeof method !== 'function') return method
        return async (...args: unknown[]) => {
          if (name === 'close') state.open.delete(target)
          else if (state.calls++ >= first) throw Object.assign(new Error('disk full'), { code: 'ENOSPC' })
          const result = await method.apply(target, args)
          if (name !== 'open') return result
          state.open.add(result)
          return failing(result)
        }
      },
    })
  return { state, disk: failing(newDisk()) }
}

test.each<[string, (disk: Disk) => Promise<unknown>]>([
  [
    'a log is created and opened again',
    async (disk) => {
      for (const create of [true, false]) await (await LogStore.open(disk, { clock, create }, logger)).close()
    },
  ],
  [
    'segments are opened',
    async (disk) => {
      for (const start of [0, 4096]) await (await disk.open(segmentPath(start), { create: true })).close()
      await (await SegmentFiles.open(disk, { segmentBytes: 4096 } as never)).close()
    },
  ],
  [
    'a snapshot begins to arrive',
    async (disk) => (await IncomingSnapshot.open({ disk, clock, logger } as never)).close(),
  ],
  [
    'an identity is written',
    (disk) =>
      IdentityStore.create(disk, { clusterId: 'c', group: 'g', memberId: 1, members: [1] } as never, 'f'),
  ],
])('no file stays open if the disk fails at any call while %s', async (_, work) => {
  const healthy = failingDisk(Number.POSITIVE_INFINITY)
  await work(healthy.disk)
  for (let first = 0; first < healthy.state.calls; first++) {
    const { state, disk } = failingDisk(first)
    await work(disk).catch(() => undefined)
    expect(state.open.size, `from call ${first}`).toBe(0)
  }
})

test('a file that is dropped while open does not end the process', async () => {
  setFlagsFromString('--expose-gc')
  const collect = runInNewContext('gc') as () => void
  const errors: unknown[] = []
  const listener = (error: unknown) => errors.push(error)
  process.on('uncaughtException', listener)
  onTestFinished(() => void process.off('uncaughtException', listener))
  await newDisk()
    .open('dropped', { create: true })
    .then(() => undefined)
  for (let round = 0; round < 5; round++) {
    await setImmediate()
    collect()
  }
  await setImmediate()
  expect(errors).toEqual([])
})
