/** Which manifests and log files a directory lists, reads and prunes, on made-up backups in memory. */
import { expect, test } from 'vitest'
import { BackupDirectory } from '../../src/backup/backup-directory.ts'
import { backupId, encodeBackup, logName } from '../../src/backup/backup-manifest.ts'
import { StoreError } from '../../src/backup/storage/backup-store.ts'

const idOf = (second: number): string => backupId(1_000 * (second + 10), undefined)

/** Backup N is saved at second N. It has the entries after `N - 2` up to `N + 1`, and its own state and last log file. */
function storeWith(count: number, chainOf: (n: number) => number = () => 0) {
  const files = new Map<string, Uint8Array | Error>()
  const reads: string[] = []
  for (let n = 0; n < count; n++) {
    const [id, chain, savedAtMs] = [idOf(n), idOf(chainOf(n)), 1_000 * n]
    const point = (index: number) => ({ index, term: 1, chain: 0, end: index })
    const last = { ...point(n + 1), digest: '' }
    const names = { id, chain, clusterId: 'c', group: 'g', members: [], savedAtMs, segmentBytes: 1 }
    const state = { ...last, id, savedAtMs, bytes: 1 }
    files.set(`${id}.json`, encodeBackup({ ...names, base: point(Math.max(chainOf(n), n - 2)), state, last }))
    for (const name of [`${id}.state`, logName({ chain, first: n + 1, last: n + 1, bytes: 1 })])
      files.set(name, Buffer.of(0))
  }
  const store = {
    path: '/b',
    sizes: async () => new Map([...files].map(([name, bytes]) => [name, bytes.length ?? 1])),
    async *read(name: string) {
      reads.push(name)
      if (files.get(name) instanceof Error) throw files.get(name)
      yield files.get(name)
    },
    remove: async (names: string[]) => names.forEach((name) => files.delete(name)),
  }
  return { store, files, reads }
}

test.each([
  ['one chain', () => 0],
  ['a chain of five backups each', (n: number) => n - (n % 5)],
  ['a second chain among the newest', (n: number) => (n < 28 ? 0 : 28)],
])('pruning from the ends deletes what a reader of all deletes, for every period: %s', async (_, chainOf) => {
  for (let keepMs = 0; keepMs <= 31_000; keepMs += 1_000) {
    const [whole, ends] = [storeWith(30, chainOf), storeWith(30, chainOf)]
    const pruned = await (await BackupDirectory.read(whole.store)).prune(keepMs)
    expect(pruned.backups).toBe(Math.max(0, 29 - keepMs / 1_000))
    expect(await (await BackupDirectory.readEnds(ends.store, keepMs)).prune(keepMs)).toEqual(pruned)
    expect([...ends.files.keys()]).toEqual([...whole.files.keys()])
    expect(ends.reads.length).toBeLessThanOrEqual(Math.min(30, pruned.backups + 12))
    expect((await BackupDirectory.read(ends.store)).complete).toHaveLength(30 - pruned.backups)
  }
})

test('pruning keeps exactly the log files that the oldest kept backup needs', async () => {
  const { store } = storeWith(10)
  expect(await (await BackupDirectory.read(store)).prune(1_000)).toEqual({ backups: 8, bytes: 8 + 6 })
})

test('a manifest that is too large or of another backup is unusable, and one that has vanished is left out', async () => {
  const { store, files } = storeWith(4)
  files.set(`${idOf(0)}.json`, Buffer.alloc(64 * 1024 + 1))
  files.set(`${idOf(1)}.json`, files.get(`${idOf(3)}.json`))
  files.set(`${idOf(2)}.json`, new StoreError('missing', 'gone'))
  const faults = (await BackupDirectory.read(store)).listed.map(({ fault }) => fault)
  expect(faults).toEqual([
    'its manifest is too large',
    `its manifest is that of backup ${idOf(3)}`,
    undefined,
  ])
  files.set(`${idOf(2)}.json`, new Error('EIO'))
  await expect(BackupDirectory.read(store)).rejects.toThrow('EIO')
})

test('the log files of a range end at the first gap, which makes the backups that need it incomplete', async () => {
  const { store, files } = storeWith(8)
  files.delete(logName({ chain: idOf(0), first: 4, last: 4, bytes: 1 }))
  const directory = await BackupDirectory.read(store)
  expect(directory.logFiles(idOf(0), 2, 8).map(({ first }) => first)).toEqual([2, 3])
  expect(directory.complete.map(({ id }) => id)).toEqual([0, 1, 2, 6, 7].map(idOf))
  expect(directory.listed[4]?.fault).toBe('the log file with entry 4 is missing or incomplete')
})
