import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Level } from 'level'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { Prng } from '../../src/base/prng.ts'
import { LevelKv } from '../../src/store/level-kv.ts'
import { liveTables, verifyTableFile } from '../../src/store/level-tables.ts'

/** Behind the block handles, the footer has padding and a magic number, which LevelDB checks itself. */
const FOOTER_BYTES = 48

let folder: string

beforeEach(() => {
  folder = join(mkdtempSync(join(tmpdir(), 'level-tables-')), 'tables')
})

afterEach(() => {
  rmSync(join(folder, '..'), { recursive: true })
})

/** Writes rows into a table file of their own. Long keys make the index block compressible. */
async function writeTable(rowCount: number, prng = new Prng(1)): Promise<void> {
  const kv = await LevelKv.open(folder)
  const rows = Array.from({ length: rowCount }, (_, n) => ({
    key: Buffer.from(String(n).padStart(60, '0')),
    value: Uint8Array.from({ length: 400 }, () => prng.below(n % 40 < 20 ? 256 : 2)),
  }))
  await kv.batch(rows)
  await kv.close()
  await (await LevelKv.open(folder)).close()
}

async function findDamagedTable(path: string): Promise<string | undefined> {
  for (const file of await liveTables(path)) {
    if ((await verifyTableFile(path, file)) !== 'intact') return file.name
  }
  return undefined
}

function tableNames(): string[] {
  return readdirSync(folder).filter((name) => name.endsWith('.ldb'))
}

test('a flipped bit in any block of a table file is found before LevelDB reads it', async () => {
  await writeTable(80)
  const [name = ''] = tableNames()
  const intact = readFileSync(join(folder, name))
  const end = intact.byteLength - FOOTER_BYTES
  expect(await findDamagedTable(folder)).toBeUndefined()
  // The index blocks at the end are small.
  for (let at = 0; at < end + 4; at += at < end - 500 ? 499 : 7) {
    writeFileSync(
      join(folder, name),
      intact.map((byte, n) => (n === at ? byte ^ (1 << (at % 8)) : byte)),
    )
    expect(await findDamagedTable(folder), `offset ${at}`).toBe(name)
  }
  await expect(LevelKv.open(folder)).rejects.toMatchObject({ code: 'DATA_DAMAGED' })
})

test.each<[string, (path: string) => void]>([
  ['missing', (path) => rmSync(path)],
  ['cut off', (path) => writeFileSync(path, readFileSync(path).subarray(0, 100))],
])('a store with a table file that is %s does not open, and is empty once destroyed', async (_, damage) => {
  await writeTable(10)
  damage(join(folder, tableNames()[0] ?? ''))
  await expect(LevelKv.open(folder)).rejects.toMatchObject({ code: 'DATA_DAMAGED' })
  await LevelKv.destroy(folder)
  const kv = await LevelKv.open(folder)
  expect(await kv.get(Buffer.from('0'.repeat(60)))).toBeUndefined()
  await kv.close()
})

test('files that a compaction replaced or a crash left unfinished are no damage', async () => {
  for (let round = 0; round < 3; round++) await writeTable(500, new Prng(round))
  const level = new Level(folder)
  await level.open()
  await (level as Level & { compactRange(start: string, end: string): Promise<void> }).compactRange('0', '9')
  await level.close()
  const [name = ''] = tableNames()
  cpSync(join(folder, name), join(folder, '000999.ldb'))
  writeFileSync(join(folder, '000999.ldb'), 'torn', { flag: 'r+' })
  expect(await findDamagedTable(folder)).toBeUndefined()
  writeFileSync(join(folder, name), 'torn', { flag: 'r+' })
  expect(await findDamagedTable(folder)).toBe(name)
})
