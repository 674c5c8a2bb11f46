/** Device stacks in a model of sysfs. test/suites/guest has the same check on a real kernel. */
import { mkdirSync, mkdtempSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { cryptVolumesOf, deviceNumberText, swapAreas } from '../../../src/ops/doctor/dm-crypt.ts'

let sysfs = ''

beforeEach(() => {
  sysfs = mkdtempSync(join(tmpdir(), 'dledger-sysfs-'))
})

afterEach(() => rmSync(sysfs, { recursive: true }))

function device(name: string, ...slaves: readonly string[]): string {
  const path = join(sysfs, 'devices', name)
  mkdirSync(join(path, 'slaves'), { recursive: true })
  for (const slave of slaves) symlinkSync(slave, join(path, 'slaves', basename(slave)))
  return path
}

function mapped(name: string, uuid: string, ...slaves: readonly string[]): string {
  const path = device(`dm-${name}`, ...slaves)
  mkdirSync(join(path, 'dm'))
  writeFileSync(join(path, 'dm', 'uuid'), `${uuid}\n`)
  writeFileSync(join(path, 'dm', 'name'), `${name}\n`)
  return path
}

function partition(parent: string): string {
  const path = join(parent, `${basename(parent)}p1`)
  mkdirSync(path)
  writeFileSync(join(path, 'partition'), '1\n')
  return path
}

const luks = (name: string): string => mapped(name, `CRYPT-LUKS2-0f-${name}`, device(`disk-${name}`))

test.each<[string, () => string, readonly string[]]>([
  ['a LUKS volume', () => luks('a'), ['a']],
  ['a plain dm-crypt volume', () => mapped('a', 'CRYPT-PLAIN-a', device('vda')), ['a']],
  ['LVM on LUKS', () => mapped('lv', 'LVM-x', luks('a')), ['a']],
  ['LUKS on LVM', () => mapped('a', 'CRYPT-LUKS1-0f-a', mapped('lv', 'LVM-x', device('vda'))), ['a']],
  ['a partition of RAID on LUKS', () => partition(device('md0', luks('a'), luks('b'))), ['a', 'b']],
  ['RAID with one other disk', () => device('md0', luks('a'), device('vdb')), []],
  ['a partition of a disk', () => partition(device('vda')), []],
  ['dm-integrity', () => mapped('a', 'CRYPT-INTEGRITY-a', device('vda')), []],
  ['dm-verity', () => mapped('a', 'CRYPT-VERITY-0f-a', device('vda')), []],
])('the encrypted volumes below %s', async (_name, stack, expected) => {
  const numbers = join(sysfs, 'dev', 'block')
  mkdirSync(numbers, { recursive: true })
  symlinkSync(stack(), join(numbers, deviceNumberText(statSync(sysfs, { bigint: true }).dev)))
  expect(await cryptVolumesOf(sysfs, sysfs)).toEqual(expected)
})

test('a file system without a block device has no encrypted volumes', async () => {
  expect(await cryptVolumesOf(sysfs, sysfs)).toEqual([])
})

test('a device number can have more than eight bits in each part', () => {
  expect([0xfd01n, 0x11_032cn].map(deviceNumberText)).toEqual(['253:1', '259:300'])
})

test('the paths of swap areas are unescaped', async () => {
  const table = join(sysfs, 'swaps')
  const header = 'Filename\t\tType\tSize\tUsed\tPriority\n'
  writeFileSync(table, header)
  expect(await swapAreas(table)).toEqual([])
  writeFileSync(table, `${header}/dev/dm-1   partition\t8\t0\t-2\n/my\\040swap   file\t8\t0\t-3\n`)
  expect(await swapAreas(table)).toEqual(['/dev/dm-1', '/my swap'])
})
