import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { sshHosts } from '../../../src/ops/hosts/hosts.ts'
import { clearScript, parseRoom, pruneScript, roomScript } from '../../../src/ops/restore/data-scripts.ts'

const STORED = ['identity.json', 'log/segment', 'meta', 'tables/CURRENT']
const OTHERS = ['notes', 'tls/ca.crt']

let root = ''

function run(script: string): Promise<string> {
  return sshHosts('HOST={host}').run('localhost', `cd ${root}\n${script}`)
}

async function contents(): Promise<string[]> {
  return (await run('cd data; grep -R . | sort')).trim().split('\n')
}

beforeEach(async () => {
  root = mkdtempSync(join(tmpdir(), 'dledger-restore-'))
  await run(
    `mkdir -p disk data/{tables,tls}; cd data; ln -s ../disk log; echo old | tee ${[...STORED, ...OTHERS].join(' ')}`,
  )
})

afterEach(() => rmSync(root, { recursive: true }))

test.each([1, 2, 3, 4])(
  'the old data stays whole after an interruption at step %i, and another in the copy',
  async (step) => {
    const script = `sync() { :; }\n${clearScript('data', 'new', true)}`
    const interrupt = `n=0; mkdir() { [ $((n += 1)) != ${step} ] || fail interrupted; command mkdir "$@"; }`
    await expect(run(`${interrupt}\n${script}`)).rejects.toThrow('interrupted')
    await run(`${script}\necho partial >log/segment`)
    await run(`${script}\ntest -L log`)
    expect(await contents()).toEqual(
      [...STORED.map((name) => `before-new/${name}`), ...OTHERS].map((name) => `${name}:old`),
    )
  },
)

test('without room, only the files of the store are deleted', async () => {
  await run(clearScript('data', 'new', false))
  expect(await contents()).toEqual(OTHERS.map((name) => `${name}:old`))
})

test('a data directory is measured whether or not it exists', async () => {
  expect(parseRoom(await run(roomScript('data'))).usedBytes).toBeGreaterThan(0)
  const missing = parseRoom(await run(roomScript('missing/data')))
  expect([missing.usedBytes, missing.freeBytes > 0]).toEqual([0, true])
})

test('only the expired copies of earlier restores are pruned', async () => {
  await run(`cd data; mkdir before-{g-0000000a,g-0000000b.part,g-0000000c,upgrade}
touch -d '8 days ago' before-*; touch -d '6 days ago' before-*c`)
  const { copies } = parseRoom(await run(roomScript('data')))
  expect(copies).toHaveLength(3)
  expect(await run(`${pruneScript('data', copies)}\ncd data; echo before-*`)).toBe(
    'before-g-0000000c before-upgrade\n',
  )
})
