import { execFileSync, spawnSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import {
  linkSync,
  mkdirSync,
  mkdtempSync,
  readlinkSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'

const PROGRAM = join(import.meta.dirname, '..', '..', '..', 'bin', 'unpack.cjs')
const root = mkdtempSync(join(tmpdir(), 'dledger-unpack-'))
afterAll(() => rmSync(root, { recursive: true }))

const source = join(root, 'top')
const deep = join('d'.repeat(60), 'é'.repeat(30))
mkdirSync(join(source, deep), { recursive: true })
writeFileSync(join(source, deep, 'large'), randomBytes(2_500_001))
writeFileSync(join(source, 'empty'), '')
writeFileSync(join(source, 'program'), '#!/bin/sh\n', { mode: 0o700 })
linkSync(join(source, 'program'), join(source, 'same'))
symlinkSync('program', join(source, 'link'))

function pack(...args: string[]): Buffer {
  return execFileSync('tar', ['-C', root, '-cf', '-', ...args], { maxBuffer: 1 << 24 })
}

function unpack(input: Buffer): { target: string; status: number | null; stderr: string } {
  const target = mkdtempSync(join(root, 'target'))
  return {
    target,
    ...spawnSync(process.execPath, [PROGRAM, target, '1'], { input, encoding: 'utf8' }),
  }
}

test.each(['gnu', 'ustar', 'pax'])(
  'the %s format is unpacked with its long names, links and modes',
  (format) => {
    const { target, status, stderr } = unpack(pack(`--format=${format}`, 'top'))
    expect({ status, stderr }).toEqual({ status: 0, stderr: '' })
    expect(spawnSync('diff', ['-r', source, target]).status).toBe(0)
    expect(readlinkSync(join(target, 'link'))).toBe('program')
    expect(['same', 'empty'].map((name) => statSync(join(target, name)).mode & 0o100)).toEqual([0o100, 0])
  },
)

test('a stream that ends between two files is refused', () => {
  expect(unpack(pack('top/empty').subarray(0, 512))).toMatchObject({
    status: 1,
    stderr: expect.stringContaining('incomplete'),
  })
})

test('a path that leaves the target is refused', () => {
  expect(unpack(pack('--absolute-names', 'top/../top/empty')).stderr).toContain('is outside')
})
