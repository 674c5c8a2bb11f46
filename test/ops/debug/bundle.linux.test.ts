import { execFileSync } from 'node:child_process'
import { expect, test } from 'vitest'
import { bundleFiles } from '../../../src/ops/debug/bundle.ts'
import { tarArchive } from '../../../src/ops/debug/tar.ts'

const TIME = new Date('2026-01-31T12:00:00.123Z')

function tar(archive: Buffer, ...args: readonly string[]): string {
  return execFileSync('tar', ['-f', '-', ...args], { input: archive, encoding: 'utf8' })
}

test('tar reads files of every size around a block boundary', () => {
  const texts = ['', 'a', 'b'.repeat(511), 'c'.repeat(512), 'd'.repeat(513), '消息'.repeat(200)]
  const files = new Map(texts.map((text, index) => [`top/${index}.txt`, text]))
  const archive = tarArchive(files, TIME)
  expect(tar(archive, '-t').trim().split('\n')).toEqual([...files.keys()])
  expect(tar(archive, '-xO')).toBe(texts.join(''))
})

test('each member gets its own directory inside the bundle, whatever its endpoint is', () => {
  const long = 'h'.repeat(250)
  const reports = ['../../up:1', '[::1]:8081', `${long}:1`, `${long}:2`].map((endpoint) => ({
    endpoint,
    status: undefined,
    files: new Map([['metrics.txt', '']]),
    missing: new Map<string, string>(),
  }))
  const paths = tar(tarArchive(bundleFiles({ text: '', json: {} }, reports, TIME), TIME), '-t').match(
    /.*metrics\.txt/g,
  )
  expect(paths).toEqual(
    ['1-.._.._up_1', '2-___1__8081', `3-${long.slice(0, 98)}`, `4-${long.slice(0, 98)}`].map(
      (directory) => `dledger-debug-20260131T120000Z/${directory}/metrics.txt`,
    ),
  )
})
