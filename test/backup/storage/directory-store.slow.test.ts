import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { groupStores } from '../../../src/backup/backup-directory.ts'
import { isMissing, putFile, StoreError } from '../../../src/backup/storage/backup-store.ts'
import { DirectoryStore } from '../../../src/backup/storage/directory-store.ts'

function emptyStore(): DirectoryStore {
  const store = new DirectoryStore(mkdtempSync(join(tmpdir(), 'dledger-store-')))
  onTestFinished(() => rmSync(store.path, { recursive: true }))
  return store
}

test('the children are the directories other than lost+found, and groups are those with a manifest', async () => {
  const store = emptyStore()
  for (const name of ['lost+found', 'b', 'a', 'other']) mkdirSync(join(store.path, name))
  for (const name of ['file', 'a/20300101T000000Z.json', 'b/20300101T000000Z.json', 'other/notes.json'])
    writeFileSync(join(store.path, name), '')
  expect((await store.children()).sort()).toEqual(['a', 'b', 'other'])
  expect((await groupStores(store)).map(({ path }) => path)).toEqual([
    join(store.path, 'a'),
    join(store.path, 'b'),
  ])
})

test('a listing skips a file that has vanished, but reports any other failure', async () => {
  const store = emptyStore()
  symlinkSync('nowhere', join(store.path, 'gone'))
  symlinkSync('loop', join(store.path, 'loop'))
  expect((await store.sizes((name) => name === 'gone')).size).toBe(0)
  await expect(store.sizes(() => true)).rejects.toMatchObject({ code: 'ELOOP' })
  expect([new StoreError('missing', ''), new StoreError('full', '')].map(isMissing)).toEqual([true, false])
})

test('a file replaces the unfinished one of a killed writer, and the lock is released after a failure', async () => {
  const store = emptyStore()
  writeFileSync(join(store.path, 'a.state.part'), 'old')
  await expect(store.withLock(() => Promise.reject(new Error('failed')))).rejects.toThrow('failed')
  await store.withLock(() => putFile(store, 'a.state', [Buffer.from('ne'), Buffer.from('w')]))
  expect(readdirSync(store.path).filter((name) => name !== 'lock')).toEqual(['a.state'])
  expect(readFileSync(join(store.path, 'a.state'), 'utf8')).toBe('new')
})
