import { mkdirSync, mkdtempSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { META_PATH } from '../../src/dledger/log/files/meta-store.ts'
import { SYNCED_MARK_PATH } from '../../src/dledger/log/files/synced-mark.ts'
import { directoryWatch } from '../../src/member/directory-watch.ts'
import { ManualClock } from '../support/simulated/manual-clock.ts'

/** A watch that has recorded the files of a new directory. */
async function watching() {
  const directory = mkdtempSync(join(tmpdir(), 'dledger-watch-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  mkdirSync(join(directory, 'log'))
  for (const file of [META_PATH, SYNCED_MARK_PATH]) writeFileSync(join(directory, file), '')
  const codes: string[] = []
  const clock = new ManualClock()
  const watch = directoryWatch(directory, clock, ({ code }) => codes.push(code))
  watch.startNow()
  await watch.settled()
  return { directory, codes, clock, watch }
}

/** The codes of the failures in the round after `change`. */
async function failuresAfter(name: string, change: (path: string) => void, stops = false): Promise<string[]> {
  const { directory, codes, watch } = await watching()
  change(join(directory, name))
  watch.poke()
  if (stops) watch.stop()
  await watch.settled()
  return codes
}

test.each([META_PATH, SYNCED_MARK_PATH])('a member fails when %s is deleted or replaced', async (name) => {
  const replace = (path: string): void => {
    renameSync(path, `${path}.old`)
    writeFileSync(path, '')
  }
  expect(await failuresAfter(name, rmSync)).toEqual(['STORAGE_FAILED'])
  expect(await failuresAfter(name, replace)).toEqual(['STORAGE_FAILED'])
})

test('a write, another error of stat, and a deletion during the stop are no failures', async () => {
  const linkToItself = (path: string): void => {
    rmSync(path)
    symlinkSync(path, path)
  }
  expect(await failuresAfter(META_PATH, (path) => writeFileSync(path, 'vote'))).toEqual([])
  expect(await failuresAfter(META_PATH, linkToItself)).toEqual([])
  expect(await failuresAfter(META_PATH, rmSync, true)).toEqual([])
})

test('an idle member finds a deletion within a second, because it would acknowledge the next write', async () => {
  const { directory, codes, clock, watch } = await watching()
  rmSync(join(directory, META_PATH))
  clock.advance(1_000)
  await watch.settled()
  expect(codes).toEqual(['STORAGE_FAILED'])
})
