/** The programs as scripts see them: exit codes and single sentences, without any cluster. */
import { type SpawnSyncReturns, spawnSync } from 'node:child_process'
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { parse } from 'yaml'

const BIN = join(import.meta.dirname, '..', '..', '..', 'bin')

let folder = ''
beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'dledger-command-'))
})
afterAll(() => {
  rmSync(folder, { recursive: true })
})

function run(...args: readonly string[]): SpawnSyncReturns<string> {
  return spawnSync(process.execPath, args, { encoding: 'utf8', timeout: 20_000 })
}

describe('wrong usage ends with 64 and says what to give', () => {
  test.each([
    [
      'an address without a port',
      ['status', '--endpoints', 'nonsense'],
      /^error: "nonsense" is not a valid address/,
    ],
    ['a time that is none', ['status', '--watch', 'abc'], /give seconds from 0\.1 to 3600/],
    ['an extra argument, which may be a secret', ['user', 'create', 'ann', 'hunter2'], /but got 2\.$/m],
    ['an unknown command', ['stats'], /unknown command/],
    ['swapped words', ['create', 'topic', 'a b'], /^ {2}dledger-cli topic create 'a b'$/m],
    [
      'a bad address before the command',
      ['-e', 'nonsense', 'status'],
      /^error: "nonsense" is not a valid address/,
    ],
    [
      'options that conflict across the command',
      ['-n', 'a:1', 'topic', 'list', '-e', 'a:2'],
      /cannot be used with/,
    ],
    ['an option that the command lacks', ['--json', 'completion', 'bash'], /unknown option '--json'/],
    ['the order of an existing group', ['group', 'update', 'g', '--fifo'], /"group create NAME --fifo"/],
    ['no order for an existing group', ['group', 'update', 'g', '--no-fifo'], /"group create NAME"/],
    [
      'an exclusive existing group',
      ['group', 'update', 'g', '--lite-exclusive'],
      /"group create NAME --lite-exclusive"/,
    ],
    ['the start of an existing group', ['group', 'update', 'g', '--from=earliest'], /"group reset NAME/],
    ['the flag of a group on a topic', ['topic', 'create', 't', '--fifo'], /--type FIFO/],
    ['the flag of a group on an existing topic', ['topic', 'update', 't', '--fifo'], /--type FIFO/],
    ['the help of an unknown command', ['help', 'stats'], /^ {2}dledger-cli status$/m],
    ['a choice that was not made', ['group', 'reset', 'g', '--topic', 't'], /give one of --latest/],
  ])('%s', (_, args, words) => {
    const { status, stderr } = run(join(BIN, 'dledger-cli.cjs'), ...args)
    expect(stderr).toMatch(words)
    expect(status).toBe(64)
  })
})

test.each([
  ['npm start', 'scripts/start.mjs', 1],
  ['npm test', 'scripts/test.mjs', 1],
  ['dledger', 'bin/dledger.cjs', 78],
  ['dledger-cli', 'bin/dledger-cli.cjs', 78],
])('%s refuses a Node that is too old in one sentence', (_name, program, code) => {
  const old = join(folder, 'old.cjs')
  writeFileSync(
    old,
    `Object.defineProperty(process, 'versions', { value: { ...process.versions, node: '18.20.4' } })`,
  )
  const { status, stdout, stderr } = run('-r', old, join(BIN, '..', program), '--help')
  expect(stdout + stderr).toBe('dledger needs Node 26 or newer, this is 18.20.4: see nodejs.org\n')
  expect(status).toBe(code)
})

describe('--print-config', () => {
  const MEMBER = 'id: 1\ndata: data\nmembers: [{ id: 1, client: "127.0.0.1:1", peer: "127.0.0.1:2" }]\n'

  test('shows what holds for a member, which is not started', () => {
    const file = join(folder, 'n1.yaml')
    writeFileSync(file, MEMBER)
    const { status, stdout } = run(join(BIN, 'dledger.cjs'), 'broker', '-c', file, '--print-config')
    expect(status).toBe(0)
    expect(parse(stdout)).toMatchObject({
      id: 1,
      retention: { hours: 72 },
      listen: { client: '127.0.0.1:1' },
    })
    expect(existsSync(join(folder, 'data'))).toBe(false)
  })

  test('shows what holds for a name server', () => {
    const file = join(folder, 'namesrv.yaml')
    writeFileSync(file, '')
    const { status, stdout } = run(join(BIN, 'dledger.cjs'), 'namesrv', '-c', file, '--print-config')
    expect(status).toBe(0)
    expect(parse(stdout)).toMatchObject({ listen: '127.0.0.1:9876' })
  })

  test('names the key of a wrong file, and ends with 78', () => {
    const file = join(folder, 'wrong.yaml')
    writeFileSync(file, `${MEMBER}logLevel: loud\n`)
    const { status, stderr } = run(join(BIN, 'dledger.cjs'), 'broker', '-c', file, '--print-config')
    expect(stderr).toContain('logLevel')
    expect(status).toBe(78)
  })
})
