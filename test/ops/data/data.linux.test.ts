/** `data set-aside`, `list`, `delete` and `export` on real files. */
import { createHash } from 'node:crypto'
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { BrokerError } from '../../../src/base/errors.ts'
import { listCopies } from '../../../src/dledger/set-aside/copy-list.ts'
import { deletableCopy, deleteCopy } from '../../../src/ops/data/delete-copy.ts'
import { exportDirectory } from '../../../src/ops/data/export-directory.ts'
import { setAsideDirectory } from '../../../src/ops/data/set-aside-directory.ts'
import { FolderLock } from '../../../src/store/folder-lock.ts'
import { LevelKv } from '../../../src/store/level-kv.ts'

const FORMATS = readdirSync('test/formats').filter((name) => name.startsWith('folder-'))
/** These fixtures were filled with bytes that no front end would have accepted as a message. */
const MALFORMED = {
  'folder-13': 131,
  'folder-14': 131,
  'folder-15': 131,
  'folder-16': 4_367,
  'folder-17': 4_375,
}
const QUIET = { note: () => {}, startProgress: () => ({ update() {}, end() {}, [Symbol.dispose]() {} }) }
const EMPTY_CLUSTER = {
  groups: [{ name: 'new', isActive: true }],
  retry: (step) => step(),
  admin: { call: () => Promise.reject(new BrokerError('TOPIC_NOT_FOUND', 'the cluster is empty')) },
  storage: {
    call: async () => ({ level: 17, firstIndex: 1, lastIndex: 0, forks: [], forwards: [], isKnown: [] }),
  },
  ledgers: { call: () => Promise.reject(new BrokerError('LEDGER_NOT_FOUND', 'the cluster is empty')) },
}

function temporary(parent = tmpdir()): string {
  const folder = mkdtempSync(join(parent, 'dledger-data-'))
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
  return folder
}

function member(data = temporary()): string {
  cpSync('test/formats/folder-12', data, { recursive: true })
  return data
}

function digestOf(folder: string): string[] {
  return readdirSync(folder, { recursive: true, encoding: 'utf8' }).map((name) => {
    const path = join(folder, name)
    const content = statSync(path).isFile() ? readFileSync(path) : ''
    return `${name} ${statSync(path).mtimeMs} ${createHash('sha1').update(content).digest('hex')}`
  })
}

const exported = (directory: string, output = join(temporary(), 'lost.jsonl')) =>
  exportDirectory({ directory, output }, EMPTY_CLUSTER, QUIET)

test.each(FORMATS)('%s is exported without a change', async (name) => {
  const directory = join('test/formats', name)
  const before = digestOf(directory)
  const { output, messages, warnings, group } = await exported(directory)
  expect(warnings).toEqual(name in MALFORMED ? [`${MALFORMED[name]} messages could not be read`] : [])
  expect([group, digestOf(directory)]).toEqual(['new', before])
  expect(messages).toBeGreaterThan(0)
  expect(readFileSync(output, 'utf8').trimEnd().split('\n')).toHaveLength(messages)
})

test('an export rebuilds tables that do not open, and keeps an earlier file', async () => {
  const data = member()
  const { output, topics } = await exported(data)
  writeFileSync(join(data, 'tables', 'CURRENT'), 'damaged')
  expect((await exported(data)).topics).toEqual(topics)
  await expect(exported(data, output)).rejects.toThrow('--overwrite')
  await expect(exported(data, temporary())).rejects.toThrow('is not a regular file')
  await expect(exported(temporary())).rejects.toThrow('not a data directory')
})

test('the directory of a running member is not exported', async () => {
  const data = member()
  const output = join(temporary(), 'lost.jsonl')
  const lock = await FolderLock.take(data)
  await expect(exported(data, output)).rejects.toThrow('Stop the member')
  await lock.release()
  // The lock of a member in another container names no visible process, so only its writes show.
  const retry = (step) => {
    for (const name of readdirSync(join(data, 'log'))) utimesSync(join(data, 'log', name), 1, 1)
    return step()
  }
  const cluster = { ...EMPTY_CLUSTER, retry }
  await expect(exportDirectory({ directory: data, output }, cluster, QUIET)).rejects.toThrow(
    'Stop the member',
  )
  expect(existsSync(output)).toBe(false)
  expect((await exported(data, output)).messages).toBeGreaterThan(0)
})

test('a label can be used twice, and only a member of another cluster is set aside', async () => {
  const data = member()
  expect(await setAsideDirectory(join(data, 'missing'))).toEqual({ path: null, bytes: 0 })
  expect(await setAsideDirectory(data, { unlessCluster: 'format-3' })).toEqual({ path: null, bytes: 0 })
  const first = await setAsideDirectory(data, { label: 'x', unlessCluster: 'other' })
  expect(await setAsideDirectory(data)).toEqual({ path: null, bytes: 0 })
  writeFileSync(join(member(data), 'identity.json'), '{')
  const second = await setAsideDirectory(data, { label: 'x', unlessCluster: 'format-3' })
  expect(await listCopies(data)).toEqual([
    { ...first, createdAtMs: expect.any(Number), clusterId: 'format-3', group: 'broker-old' },
    { ...second, createdAtMs: expect.any(Number) },
  ])
})

test('a directory that is in use, or lacks a disk, is refused', async () => {
  const data = member()
  const lock = await FolderLock.take(data)
  await expect(setAsideDirectory(data)).rejects.toThrow('in use')
  await lock.release()
  symlinkSync(join(data, 'unmounted'), join(data, 'index'))
  await expect(setAsideDirectory(data)).rejects.toThrow('mount its disk')
  expect(await listCopies(data)).toEqual([])
})

test('data on another disk stays there, outlasts a rebuild of the tables, and is deleted with its copy', async () => {
  const [data, other] = [member(), temporary('/dev/shm')]
  const { topics } = await exported(data)
  for (const name of ['log', 'tables']) {
    cpSync(join(data, name), join(other, name), { recursive: true })
    rmSync(join(data, name), { recursive: true })
    symlinkSync(join(other, name), join(data, name))
  }
  const { path, bytes } = await setAsideDirectory(data)
  await LevelKv.destroy(join(data, 'tables'))
  expect([await listCopies(data), (await exported(path)).topics]).toMatchObject([[{ bytes }], topics])
  await deleteCopy(await deletableCopy(path))
  expect([await listCopies(data), readdirSync(other, { recursive: true, encoding: 'utf8' }).sort()]).toEqual([
    [],
    ['log', 'tables'],
  ])
})

test('only complete set-aside data is deleted', async () => {
  const data = member()
  const [named, link, part] = ['before-a-00000001', 'before-b-00000002', 'before-c-00000003.part'].map(
    (name) => join(data, name),
  )
  await (await FolderLock.take(member(named))).release()
  symlinkSync(data, link)
  mkdirSync(part)
  renameSync(join(data, 'identity.json'), join(part, 'identity.json'))
  for (const path of [data, join(data, 'log'), link])
    await expect(deletableCopy(path)).rejects.toThrow('not set-aside data')
  await expect(deletableCopy(named)).rejects.toThrow('used as a data directory')
  for (const refused of [deletableCopy, exported])
    await expect(refused(part)).rejects.toThrow('only partly set aside')
  const { path } = await setAsideDirectory(data)
  await deleteCopy(await deletableCopy(path))
  expect([`${path}.part`, existsSync(path), existsSync(named)]).toEqual([part, false, true])
})
