import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { utf8 } from '../../../src/base/bytes.ts'
import { readRestoredStateTime, writeRestoreRecord } from '../../../src/dledger/membership/restore-record.ts'
import { SimDisk } from '../../support/simulated/sim-disk.ts'

async function diskWith(bytes: Uint8Array): Promise<SimDisk> {
  const disk = new SimDisk()
  await (await disk.open('restore.json', { create: true })).write([bytes], 0)
  return disk
}

test('only a restored directory has a state time, even if its backup had applied nothing', async () => {
  const disk = new SimDisk()
  expect(await readRestoredStateTime(disk)).toBe(0)
  await writeRestoreRecord(disk, 1_234)
  expect(await readRestoredStateTime(disk)).toBe(1_234)
  await writeRestoreRecord(disk, 0)
  expect(await readRestoredStateTime(disk)).toBe(1)
})

test('the first format is read, and a corrupt file is reported by its name', async () => {
  const fixture = readFileSync(new URL('../../formats/restore-1.json', import.meta.url))
  expect(await readRestoredStateTime(await diskWith(fixture))).toBe(1_798_299_170_354)
  await expect(readRestoredStateTime(await diskWith(utf8('{"state')))).rejects.toThrow('restore.json')
})
