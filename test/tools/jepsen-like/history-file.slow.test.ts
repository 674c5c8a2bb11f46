import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { History } from '../../../jepsen-like/history.ts'
import { HistoryFile } from '../../../jepsen-like/history-file.ts'

let folder = ''

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'dledger-history-'))
})

afterEach(() => {
  rmSync(folder, { recursive: true })
})

test('a history in a file is one event a line, and comes back as it was, long events too', () => {
  const path = join(folder, 'history.ndjson')
  const [kept, inMemory] = [new History(() => 7, new HistoryFile(path)), new History(() => 7)]
  const seen = [{ key: 'ü'.repeat(3_000_000), attempt: 1 }]
  for (const history of [kept, inMemory]) {
    history.ok(1, history.invoke(1, { f: 'send', key: 'a' }))
    history.nemesis('kill-leader')
    history.ok(2, history.invoke(2, { f: 'receive' }), { seen })
  }
  expect(kept.events).toEqual(inMemory.events)
  expect(readFileSync(path, 'utf8').trim().split('\n')).toHaveLength(5)
  kept.info(3, kept.invoke(3, { f: 'receive' }), 'later')
  expect(kept.events).toHaveLength(7)
})

test('only the acknowledgement of a new write shows that writes have resumed', async () => {
  const file = new HistoryFile(join(folder, 'history.ndjson'))
  const history = new History(() => 0, file)
  const earlier = history.invoke(1, { f: 'send', key: 'a' })
  const refused = file.nextWrite(0)
  history.ok(1, earlier)
  history.ok(2, history.invoke(2, { f: 'receive' }))
  history.fail(1, history.invoke(1, { f: 'send', key: 'b' }), 'no leader')
  await expect(refused).rejects.toThrow('no write was acknowledged')
  const resumed = file.nextWrite(0)
  history.ok(1, history.invoke(1, { f: 'send', key: 'c' }))
  await resumed
  file.write()
})
