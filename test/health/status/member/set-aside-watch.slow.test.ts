import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { SetAsideWatch } from '../../../../src/health/status/member/set-aside-watch.ts'
import { ManualClock } from '../../../support/simulated/manual-clock.ts'

test('a copy is measured once, and listed until it is deleted', async () => {
  const data = mkdtempSync(join(tmpdir(), 'dledger-watch-'))
  onTestFinished(() => rmSync(data, { recursive: true }))
  const path = join(data, 'before-a-00000001')
  mkdirSync(path)
  writeFileSync(join(path, 'meta'), '123')
  const watch = new SetAsideWatch(data, new ManualClock())
  const afterRound = async (): Promise<unknown> => {
    watch.rounds.poke()
    await watch.rounds.settled()
    return watch.copies
  }
  watch.rounds.start()
  expect(await afterRound()).toMatchObject([{ path, bytes: 3 }])
  writeFileSync(join(path, 'meta'), '12345')
  expect(await afterRound()).toMatchObject([{ path, bytes: 3 }])
  rmSync(path, { recursive: true })
  expect(await afterRound()).toEqual([])
})
