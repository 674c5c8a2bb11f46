import { describe, expect, test } from 'vitest'
import { utf8, utf8Text } from '../../../src/base/bytes.ts'
import { Prng } from '../../../src/base/prng.ts'
import { refuseHalfMoved, setAside } from '../../../src/dledger/set-aside/set-aside.ts'
import { ManualClock } from '../../support/simulated/manual-clock.ts'
import { SimDisk, SimDiskError } from '../../support/simulated/sim-disk.ts'

const MEMBER = [
  'failovers.json',
  'identity.json',
  'index/000003.log',
  'log/00000000000000000000.segment',
  'log/00000000000000004096.segment',
  'log/synced',
  'meta',
  'tables/000005.ldb',
  'tables/CURRENT',
]
const [FIRST, SECOND] = ['before-a-00000001', 'before-a-00000002']

/** Each file holds its owner and its original path. */
async function fill(disk: SimDisk, owner: string, paths = MEMBER, prefix = ''): Promise<SimDisk> {
  for (const path of paths) {
    const file = await disk.open(prefix + path, { create: true, isDurable: true })
    await file.write([utf8(`${owner} ${path}`)], 0)
    await disk.syncFolder((prefix + path).replace(/\/?[^/]+$/, '') || '.')
  }
  return disk
}

/** The contents of the files by copy, on whichever disk they are. The live files are under `live`. */
function contents(disk: SimDisk): Record<string, string[]> {
  const found: Record<string, string[]> = {}
  for (const path of disk.paths()) {
    const copy = /before-[^/]+/.exec(path)?.[0] ?? 'live'
    found[copy] = [...(found[copy] ?? []), utf8Text(disk.bytesOf(path))].sort()
  }
  return found
}

const filesOf = (owner: string, paths = MEMBER): string[] => paths.map((path) => `${owner} ${path}`)
const run = (disk: SimDisk, name: string): Promise<string | undefined> =>
  setAside({ disk, clock: new ManualClock(), name, spareFolder: 'lock.kernel' })

describe.each([[[]], [['log']], [['log', 'tables', 'index']]])(
  'with the mount points %j',
  (mounts: string[]) => {
    test('two members in turn end in two copies, and the certificate stays', async () => {
      const disk = await fill(Object.assign(new SimDisk(), { mounts }), 'one', [...MEMBER, 'tls/key.pem'])
      expect(await run(disk, FIRST)).toBe(FIRST)
      expect(await run(disk, SECOND)).toBeUndefined()
      expect(await run(await fill(disk, 'two'), SECOND)).toBe(SECOND)
      expect(contents(disk)).toEqual({
        [FIRST]: filesOf('one'),
        [SECOND]: filesOf('two'),
        live: ['one tls/key.pem'],
      })
    })

    test('after a kill or a power failure at any operation, no member starts on a part, and a repeat makes one copy', async () => {
      const whole = await fill(Object.assign(new SimDisk(), { mounts }), 'one')
      for (let crashAt = 1, isDone = false; !isDone; crashAt++) {
        for (const seed of [undefined, 1, 2, 3]) {
          const disk = whole.copy()
          disk.hook = ({ count }) => void (count === crashAt && disk.cutPower())
          isDone = await run(disk, FIRST).then(Boolean, () => false)
          disk.hook = undefined
          if (seed === undefined) disk.kill()
          else disk.crash(new Prng(crashAt * 4 + seed))
          const live = contents(disk)['live'] ?? []
          if (live.length > 0 && live.length < MEMBER.length)
            await expect(refuseHalfMoved(disk, '/data')).rejects.toThrow('data set-aside --data /data')
          await run(disk, SECOND)
          disk.crash(new Prng(crashAt))
          expect(Object.values(contents(disk))).toEqual([filesOf('one')])
          expect(contents(disk)['live']).toBeUndefined()
          await refuseHalfMoved(disk, '/data')
        }
      }
    })
  },
)

test('an unfinished copy of release 0.3.0 is continued', async () => {
  const disk = await fill(new SimDisk(), 'one', MEMBER.slice(0, 4), `${FIRST}.part/`)
  expect(await run(await fill(disk, 'one', MEMBER.slice(4)), SECOND)).toBe(FIRST)
  expect(contents(disk)).toEqual({ [FIRST]: filesOf('one') })
})

test.each([
  ['a later member', MEMBER],
  ['an interrupted restore', MEMBER.slice(3, 5)],
])('an abandoned copy does not receive the files of %s', async (_, later) => {
  const disk = await fill(await fill(new SimDisk(), 'one', MEMBER, `${FIRST}.part/`), 'two', later)
  expect(await run(disk, SECOND)).toBe(SECOND)
  expect(contents(disk)).toEqual({ [FIRST]: filesOf('one'), [SECOND]: filesOf('two', later) })
})

test('a member starts beside an abandoned copy', async () => {
  const disk = await fill(await fill(new SimDisk(), 'one', MEMBER, `${FIRST}.part/`), 'two')
  await expect(refuseHalfMoved(disk, '/data')).resolves.toBeUndefined()
})

test('a disk without a block for a directory loses only derived files', async () => {
  const disk = await fill(new SimDisk(), 'one', [...MEMBER, 'ballast', 'lock.kernel/LOCK'])
  disk.capacityBytes = 0
  disk.makeFolder = () => Promise.reject(new SimDiskError('ENOSPC'))
  await run(disk, FIRST)
  expect(contents(disk)).toEqual({ [FIRST]: filesOf('one').filter((file) => !file.includes('index/')) })
})
