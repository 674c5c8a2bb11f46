import { once } from 'node:events'
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { LevelKv } from '../../src/store/level-kv.ts'
import { liveTables } from '../../src/store/level-tables.ts'
import type { TableVerifierOptions } from '../../src/store/table-verifier.ts'

const DAMAGED = { code: 'DATA_DAMAGED' }
const WAIT = { timeout: 20_000 }
/** Defers every file, and verifies none in the background. */
const PAUSED: TableVerifierOptions = {
  eagerBytes: 0,
  rest: async (_, signal) => {
    await once(signal, 'abort')
    signal.throwIfAborted()
  },
}

let root: string
let folder: string

/** The rows `a`, `b` and `c`, each in a table file of its own, `c` in the newest. */
beforeEach(async () => {
  root = mkdtempSync(join(tmpdir(), 'table-verifier-'))
  folder = join(root, 'tables')
  for (const name of ['a', 'b', 'c']) {
    const kv = await LevelKv.open(folder)
    await kv.batch([{ key: Buffer.from(name), value: Buffer.from(`the value of row ${name}`) }])
    await kv.close()
  }
  await (await LevelKv.open(folder)).close()
})

afterEach(() => {
  rmSync(root, { recursive: true })
})

async function pathOf(row: string): Promise<string> {
  const file = (await liveTables(folder)).find(({ firstKey }) => firstKey.toString() === row)
  return join(folder, file?.name ?? '')
}

/** Changes a byte of the row's value, which LevelDB would return as it is. */
async function damage(row: string): Promise<void> {
  const path = await pathOf(row)
  const bytes = readFileSync(path)
  bytes.write('V', bytes.indexOf('value'))
  writeFileSync(path, bytes)
}

/** What a crash of the process at this moment leaves. */
function crashed(): string {
  const copy = mkdtempSync(join(root, 'crashed-'))
  cpSync(folder, copy, { recursive: true })
  return copy
}

test('the newest files are verified before the store opens', async () => {
  await damage('c')
  const eagerBytes = readFileSync(await pathOf('c')).length
  await expect(LevelKv.open(folder, { ...PAUSED, eagerBytes })).rejects.toMatchObject(DAMAGED)
})

test.each<[string, (kv: LevelKv) => Promise<unknown>]>([
  ['lookup', (kv) => kv.get(Buffer.from('a'))],
  ['scan', (kv) => kv.scan(Buffer.from('0'), Buffer.from('b'))[Symbol.asyncIterator]().next()],
])('a deferred file is verified before a %s reads it, and its damage stops the store', async (_, read) => {
  await damage('a')
  const kv = await LevelKv.open(folder, PAUSED)
  expect(Buffer.from((await kv.get(Buffer.from('b'))) ?? []).toString()).toBe('the value of row b')
  await expect(read(kv)).rejects.toMatchObject(DAMAGED)
  await expect(kv.get(Buffer.from('b'))).rejects.toMatchObject(DAMAGED)
  await expect(kv.batch([])).rejects.toMatchObject(DAMAGED)
  await kv.close()
  await expect(LevelKv.open(folder, PAUSED)).rejects.toMatchObject(DAMAGED)
})

test('damage of a file that nobody reads is found in the background', async () => {
  await damage('a')
  const kv = await LevelKv.open(folder, { eagerBytes: 0 })
  await vi.waitFor(() => expect(kv.sync()).rejects.toMatchObject(DAMAGED), WAIT)
  await kv.close()
})

test('a deferred file that is missing keeps the store from opening', async () => {
  rmSync(await pathOf('a'))
  await expect(LevelKv.open(folder, PAUSED)).rejects.toMatchObject(DAMAGED)
})

test('after a crash while files were deferred, all are verified before the store opens', async () => {
  await damage('a')
  const kv = await LevelKv.open(folder, PAUSED)
  await expect(LevelKv.open(crashed(), PAUSED)).rejects.toMatchObject(DAMAGED)
  await kv.close()
})

test('files are deferred again after a clean stop, and after a crash once all were verified', async () => {
  await (await LevelKv.open(folder, PAUSED)).close()
  expect(existsSync(join(folder, 'DEFER'))).toBe(true)
  const kv = await LevelKv.open(folder, { eagerBytes: 0 })
  await vi.waitFor(() => expect(existsSync(join(folder, 'DEFER'))).toBe(true), WAIT)
  folder = crashed()
  await kv.close()
  await damage('a')
  await (await LevelKv.open(folder, PAUSED)).close()
  await expect(LevelKv.open(folder)).rejects.toMatchObject(DAMAGED)
})
