/** That a power cut of the runs with faults really loses what was not synced, and only that. */
import {
  closeSync,
  existsSync,
  fsyncSync,
  mkdtempSync,
  openSync,
  readFileSync,
  rmSync,
  writeSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, expect, test } from 'vitest'
import { ImageDisks } from '../../../../jepsen-like/cluster/image-disks.ts'
import { NO_SMALL_DISKS } from '../../../../jepsen-like/cluster/small-disk.ts'
import { NodeDisk } from '../../../../src/store/node-disk.ts'

const possible = test.runIf(NO_SMALL_DISKS === '')
if (NO_SMALL_DISKS !== '') console.warn(`the test of power cuts is left out: ${NO_SMALL_DISKS}`)

let folder = ''
let disks: ImageDisks | undefined

afterEach(() => {
  disks?.close()
  disks = undefined
  rmSync(folder, { recursive: true, force: true })
})

possible('a power cut keeps what was synced and loses what was only written', () => {
  folder = mkdtempSync(join(tmpdir(), 'dledger-power-cut-'))
  disks = new ImageDisks(folder)
  const place = disks.make(1)
  const log = openSync(join(place, 'log'), 'a')
  writeSync(log, 'synced.')
  fsyncSync(log)
  writeSync(log, 'only written.')
  const other = openSync(join(place, 'never-synced'), 'a')
  writeSync(other, 'x')
  disks.freeze(1)
  closeSync(log)
  closeSync(other)
  disks.thaw(1)
  expect(readFileSync(join(place, 'log'), 'utf8')).toBe('synced.')
  expect(existsSync(join(place, 'never-synced'))).toBe(false)
})

possible('a disk that fails refuses everything, and has what was synced when it works again', () => {
  folder = mkdtempSync(join(tmpdir(), 'dledger-disk-error-'))
  disks = new ImageDisks(folder)
  const place = disks.make(1)
  const log = openSync(join(place, 'log'), 'a')
  writeSync(log, 'synced.')
  fsyncSync(log)
  writeSync(log, 'only written.')
  disks.fail(1)
  expect(() => fsyncSync(log)).toThrow('EIO')
  expect(() => openSync(join(place, 'other'), 'a')).toThrow('EIO')
  closeSync(log)
  disks.repair(1)
  expect(readFileSync(join(place, 'log'), 'utf8')).toBe('synced.')
})

possible('a disk tells its device, by which it can be made slow', () => {
  folder = mkdtempSync(join(tmpdir(), 'dledger-device-'))
  disks = new ImageDisks(folder)
  disks.make(1)
  expect(disks.deviceOf(1)).toMatch(/^\d+:\d+$/)
})

possible('a power cut keeps whole blocks that a durable file wrote past the page cache', async () => {
  folder = mkdtempSync(join(tmpdir(), 'dledger-direct-'))
  disks = new ImageDisks(folder)
  const place = disks.make(1)
  const disk = new NodeDisk(place)
  const log = await disk.open('log', { create: true, isDurable: true })
  await disk.syncFolder('.')
  const bytes = Buffer.alloc(1024 * 1024, 'blocks.')
  await log.write([bytes], 0)
  const sectorsBefore = process.resourceUsage().fsRead
  readFileSync(join(place, 'log'))
  const fromDisk = 512 * (process.resourceUsage().fsRead - sectorsBefore)
  disks.freeze(1)
  await log.close()
  disks.thaw(1)
  expect(fromDisk).toBeGreaterThanOrEqual(bytes.byteLength)
  expect(bytes.equals(readFileSync(join(place, 'log')))).toBe(true)
})
