/** What stands in a log file. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { type OpenLogger, openLogger } from '../../src/observe/logger.ts'

let folder = ''
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'dledger-log-'))
})
afterEach(() => {
  rmSync(folder, { recursive: true })
})

/** Opens a log, lets `write` use it, and reads its `count` lines once the write that was under way at the flush is done. */
async function linesOf(
  count: number,
  write: (logger: OpenLogger['logger'], setLevel: OpenLogger['setLevel']) => void,
) {
  const file = join(folder, 'deep', 'n1.log')
  const { logger, flush, setLevel } = openLogger({ level: 'info', file, fields: { node: 1 } })
  write(logger, setLevel)
  flush()
  const lines = await vi.waitFor(() => {
    const text = readFileSync(file, 'utf8')
    expect(text).toMatch(/\n$/)
    const found = text.trim().split('\n')
    expect(found).toHaveLength(count)
    return found
  }, 20_000)
  return lines.map((line) => JSON.parse(line) as Record<string, unknown>)
}

test('a line holds the phrase, the facts, the fields of its logger and the time as text', async () => {
  const lines = await linesOf(1, (logger) => {
    logger.child({ group: 'broker-0' }).info({ term: 3 }, 'became leader')
  })
  expect(lines[0]).toMatchObject({ level: 'info', msg: 'became leader', node: 1, group: 'broker-0', term: 3 })
  expect(lines[0]?.['time']).toMatch(/^\d{4}-\d\d-\d\dT/)
})

test('lines below the level are left out and errors keep their message', async () => {
  const lines = await linesOf(1, (logger) => {
    logger.debug({}, 'nothing')
    logger.error({ error: new Error('the disk broke') }, 'stopped')
  })
  expect(lines[0]).toMatchObject({ level: 'error', error: { message: 'the disk broke' } })
})

test('the level is changed while it runs, for children that were made before as well', async () => {
  const lines = await linesOf(2, (logger, setLevel) => {
    const child = logger.child({ part: 'raft' })
    child.debug({}, 'too early')
    setLevel('debug')
    child.debug({}, 'seen')
    setLevel('error')
    child.warn({}, 'too late')
    logger.error({}, 'last')
  })
  // A flush does not wait for a write that is under way, so the order is open.
  expect(new Set(lines.map(({ msg }) => msg))).toEqual(new Set(['seen', 'last']))
})

test('controls that a terminal would obey are escaped, and the line still decodes to the same text', async () => {
  const text = 'a\u001b\u007f\u0085\u009b\u061c\u200f\u2028\u202e\u2066\u2069 \u00e9'
  const lines = await linesOf(1, (logger) => logger.info({ [text]: text }, text))
  expect(lines).toMatchObject([{ [text]: text, msg: text }])
  expect(readFileSync(join(folder, 'deep', 'n1.log'), 'utf8')).toMatch(/^[ -~\u00e9]+\n$/)
})
