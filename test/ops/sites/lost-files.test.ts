import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { LostFiles } from '../../../src/ops/sites/lost-files.ts'

const SUMMARY = '{"messages":0,"warnings":[]}\n'

test('a later export adds only new messages, and an incomplete one adds nothing', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'dledger-lost-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const files = new LostFiles(directory, 'g')
  const add = (text: string): Promise<unknown> => files.add(async (output) => output.end(text))
  await expect(add('"a"\n"b"\n')).rejects.toThrow('ended early')
  await expect(files.add(() => Promise.reject(new Error('host lost')))).rejects.toThrow('host lost')
  await add(`"a"\n"b"\n${SUMMARY}`)
  await add(`"a"\n${SUMMARY}`)
  await add(`"a"\n"b"\n"b"\n"\u2028"\n${SUMMARY}`)
  const texts = readdirSync(directory)
    .filter((name) => !name.endsWith('.pending'))
    .map((name) => readFileSync(join(directory, name), 'utf8'))
  expect(texts).toEqual(['"a"\n"b"\n', '"b"\n"\u2028"\n'])
})
