/** The format level of an archive is read from the built files. */
import { execFileSync } from 'node:child_process'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { expect, test } from 'vitest'
import { NEWEST_LEVEL } from '../../../../src/broker/machine/levels.ts'
import { formatLevelOf } from '../../../../src/ops/deploy/release/release-level.ts'
import { temporaryDirectory } from '../../../ops/sites/two-sites.ts'

const LEVELS = 'dist/broker/machine/levels.js'

function archiveWith(text: string): string {
  const directory = temporaryDirectory()
  const path = join(directory, 'dledger-linux/lib/node_modules/dledger', LEVELS)
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, text)
  execFileSync('tar', ['-czf', 'archive.tar.gz', 'dledger-linux'], { cwd: directory })
  return join(directory, 'archive.tar.gz')
}

test('an archive has the level of its own build, and one without a level is refused', () => {
  const built = readFileSync(LEVELS, 'utf8')
  expect([formatLevelOf(undefined), formatLevelOf(archiveWith(built))]).toEqual([NEWEST_LEVEL, NEWEST_LEVEL])
  expect(formatLevelOf(archiveWith(built.replace(/NEWEST_LEVEL = \d+/, 'NEWEST_LEVEL = 10')))).toBe(10)
  expect(() => formatLevelOf(archiveWith(''))).toThrow('does not state its format level')
})
