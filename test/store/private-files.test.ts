import {
  chmodSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { LevelKv } from '../../src/store/level-kv.ts'
import { restrictDataDirectory } from '../../src/store/private-files.ts'

function openDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), 'private-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  chmodSync(directory, 0o755)
  return directory
}

function addFile(path: string, mode: number): void {
  writeFileSync(path, 'x')
  chmodSync(path, mode)
}

/** As the first release leaves it in a directory that the operator created. */
function releasedDirectory(): string {
  const directory = openDirectory()
  addFile(join(directory, 'identity.json'), 0o600)
  for (const name of ['tables', 'index']) {
    mkdirSync(join(directory, name))
    chmodSync(join(directory, name), 0o755)
    addFile(join(directory, name, '000005.ldb'), 0o644)
  }
  return directory
}

const modeOf = (path: string): number => statSync(path).mode & 0o777

function openPaths(directory: string): readonly string[] {
  const names = ['.', ...readdirSync(directory, { recursive: true, encoding: 'utf8' })]
  return names.filter((name) => (modeOf(join(directory, name)) & 0o077) !== 0).sort()
}

test('a released data directory becomes private', async () => {
  const directory = releasedDirectory()
  expect(await restrictDataDirectory(directory)).toBeUndefined()
  expect(openPaths(directory)).toEqual([])
  expect(modeOf(join(directory, 'tables', '000005.ldb'))).toBe(0o600)
})

test('a directory with a file that others may need stays open, with a warning that names the file', async () => {
  const directory = releasedDirectory()
  addFile(join(directory, 'broker.log'), 0o644)
  expect(await restrictDataDirectory(directory)).toContain('broker.log')
  expect(openPaths(directory)).toEqual(['.', 'broker.log'])
})

test('a linked subdirectory is restricted, and a link to a file within it is not followed', async () => {
  const [directory, tables, outside] = [openDirectory(), openDirectory(), openDirectory()]
  addFile(join(outside, 'file'), 0o644)
  symlinkSync(join(outside, 'file'), join(tables, 'link'))
  symlinkSync(tables, join(directory, 'tables'))
  expect(await restrictDataDirectory(directory)).toBeUndefined()
  expect([directory, tables, join(outside, 'file')].map(modeOf)).toEqual([0o700, 0o700, 0o644])
})

test('a failure is a warning', async () => {
  const directory = openDirectory()
  addFile(join(directory, 'tables'), 0o600)
  expect(await restrictDataDirectory(directory)).toContain('ENOTDIR')
})

test('new tables are in a private directory', async () => {
  const path = join(openDirectory(), 'tables')
  await (await LevelKv.open(path)).close()
  expect(modeOf(path)).toBe(0o700)
})
