import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { sshHosts } from '../../../src/ops/hosts/hosts.ts'
import { probe } from '../../../src/ops/probe.ts'
import { parseRoom, roomScript } from '../../../src/ops/restore/data-scripts.ts'
import { shellWord } from '../../../src/base/text/shell-word.ts'

const STORED = ['identity.json', 'log/segment', 'meta', 'tables/CURRENT']
const OTHERS = ['notes', 'tls/ca.crt']

let root = ''

function run(script: string): Promise<string> {
  return sshHosts('HOST={host}').run('localhost', `cd ${shellWord(root)}\n${script}`)
}

beforeEach(async () => {
  root = mkdtempSync(join(tmpdir(), 'dledger-restore-'))
  await run(
    `mkdir -p disk data/{tables,tls}; cd data; ln -s ../disk log; echo old | tee ${[...STORED, ...OTHERS].join(' ')}`,
  )
})

afterEach(() => rmSync(root, { recursive: true }))

test('a data directory is measured whether or not it exists', async () => {
  expect(parseRoom(await run(roomScript('data'))).usedBytes).toBeGreaterThan(0)
  const missing = parseRoom(await run(roomScript('missing/data')))
  expect([missing.usedBytes, missing.freeBytes > 0]).toEqual([0, true])
})

test('copies are listed, and neither they nor empty directories count as present data', async () => {
  await run(
    'cd data; mkdir before-{g-0000000a,g-0000000b.part} log/before-g; mv log/segment tables/CURRENT log/before-g',
  )
  const { copies, usedBytes } = parseRoom(await run(roomScript('data')))
  expect([copies.map(({ name }) => name), usedBytes]).toEqual([
    ['before-g-0000000a', 'before-g-0000000b.part'],
    0,
  ])
})

test.each([1, 124])('a host whose script fails with exit code %i is not silent', async (code) => {
  const result = await probe('a', () => sshHosts('HOST={host}').run('a', `echo broken >&2; exit ${code}`))
  expect(result).toMatchObject({ type: 'refuses', reason: 'a: broken' })
})
