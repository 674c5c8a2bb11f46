/** Which files of a data directory count as unusable, and which root gives away. */
import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import { join, relative } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { giveFilesTo, processUser, unusableFiles } from '../../src/store/file-owners.ts'

const OTHER = { uid: processUser().uid + 4_242, gid: processUser().gid + 4_242 }

/** A data directory of this process's user, with a file of the operator and links to files outside it. */
function setUp() {
  const root = fs.mkdtempSync(join(tmpdir(), 'dledger-owners-'))
  onTestFinished(() => fs.rmSync(root, { recursive: true }))
  for (const name of ['data', 'data/log', 'outside']) fs.mkdirSync(join(root, name), { mode: 0o700 })
  for (const name of ['data/log/0', 'data/lock.7', 'data/notes.txt', 'outside/secret']) {
    fs.writeFileSync(join(root, name), '', { mode: 0o600 })
  }
  fs.symlinkSync(join(root, 'outside'), join(root, 'data/tables'))
  return { root, data: join(root, 'data') }
}

test("only the store's files are reported, unless their group gives access", () => {
  const { root, data } = setUp()
  const found = (groups: number[]): string[] =>
    unusableFiles(data, { ...OTHER, groups })
      .map(({ path }) => relative(root, path))
      .sort()
  expect(found([])).toEqual(['data', 'data/lock.7', 'data/log', 'data/log/0'])
  fs.chmodSync(join(data, 'log/0'), 0o660)
  expect(found([fs.statSync(data).gid])).toEqual(['data', 'data/lock.7', 'data/log'])
  expect(unusableFiles(data, processUser())).toEqual([])
})

test.runIf(processUser().uid === 0)('root gives away no file outside the store', () => {
  const { root, data } = setUp()
  fs.linkSync(join(root, 'outside/secret'), join(data, 'log/1'))
  giveFilesTo(data, OTHER)
  const owners = (...names: string[]): number[] => names.map((name) => fs.statSync(join(root, name)).uid)
  expect(owners('data', 'data/log', 'data/log/0', 'data/lock.7')).toEqual(Array(4).fill(OTHER.uid))
  expect(owners('data/notes.txt', 'outside', 'outside/secret')).toEqual([0, 0, 0])
})
