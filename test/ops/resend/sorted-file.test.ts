import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { sortedFileOf } from '../../support/sorted-file.ts'

test('the selection of a topic leaves out the ledgers of the file', async () => {
  const lines = [readFileSync(new URL('../../formats/exported-messages-3.jsonl', import.meta.url), 'utf8')]
  expect((await sortedFileOf(lines)).ledgers.size).toBe(1)
  const { topics, ledgers, counts } = await sortedFileOf(lines, { topic: 'mqtt' })
  expect([[...topics.keys()], ledgers.size, counts.selected]).toEqual([['mqtt'], 0, 1])
})
